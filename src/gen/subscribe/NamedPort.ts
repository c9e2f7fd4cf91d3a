// Original file: proto/consul/subscribe.proto


export interface NamedPort {
  'Port'?: (number);
  'Name'?: (string);
  'Default'?: (boolean);
}

export interface NamedPort__Output {
  'Port'?: (number);
  'Name'?: (string);
  'Default'?: (boolean);
}
