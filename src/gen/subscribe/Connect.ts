// Original file: proto/consul/subscribe.proto


export interface Connect {
  'Native'?: (boolean);
}

export interface Connect__Output {
  'Native'?: (boolean);
}
