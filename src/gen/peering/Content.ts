// Original file: proto/consul/peering.proto


export interface Content {
  'type'?: (string);
  'value'?: (Buffer | Uint8Array | string);
}

export interface Content__Output {
  'type'?: (string);
  'value'?: (Buffer);
}
