// Original file: proto/consul/peering.proto


export interface Names {
  'names'?: (string)[];
}

export interface Names__Output {
  'names'?: (string)[];
}
