// Original file: proto/consul/peering.proto


export interface Origin {
  'datacenter'?: (string);
}

export interface Origin__Output {
  'datacenter'?: (string);
}
