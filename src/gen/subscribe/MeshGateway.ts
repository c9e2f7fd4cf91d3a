// Original file: proto/consul/subscribe.proto


export interface MeshGateway {
  'Mode'?: (string);
}

export interface MeshGateway__Output {
  'Mode'?: (string);
}
