// Original file: proto/consul/subscribe.proto


export interface Subject {
  'Key'?: (string);
  'Namespace'?: (string);
  'Partition'?: (string);
  'PeerName'?: (string);
}

export interface Subject__Output {
  'Key'?: (string);
  'Namespace'?: (string);
  'Partition'?: (string);
  'PeerName'?: (string);
}
