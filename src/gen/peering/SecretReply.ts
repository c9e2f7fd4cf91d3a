// Original file: proto/consul/peering.proto


export interface SecretReply {
  'streamSecret'?: (string);
}

export interface SecretReply__Output {
  'streamSecret'?: (string);
}
