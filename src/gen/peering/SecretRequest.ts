// Original file: proto/consul/peering.proto


export interface SecretRequest {
  'peerId'?: (string);
  'tokenSecret'?: (string);
}

export interface SecretRequest__Output {
  'peerId'?: (string);
  'tokenSecret'?: (string);
}
