// Original file: proto/consul/peering.proto


export interface TrustBundle {
  'roots'?: (string)[];
}

export interface TrustBundle__Output {
  'roots'?: (string)[];
}
