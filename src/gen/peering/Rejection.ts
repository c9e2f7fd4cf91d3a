// Original file: proto/consul/peering.proto


export interface Rejection {
  'code'?: (number);
  'text'?: (string);
}

export interface Rejection__Output {
  'code'?: (number);
  'text'?: (string);
}
