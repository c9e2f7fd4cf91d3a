// Original file: proto/consul/subscribe.proto


export interface NamedPort {
  'Name'?: (string);
  'Port'?: (number);
  'Default'?: (boolean);
}

export interface NamedPort__Output {
  'Name'?: (string);
  'Port'?: (number);
  'Default'?: (boolean);
}
