// Original file: proto/consul/subscribe.proto

import type { Subject as _subscribe_Subject, Subject__Output as _subscribe_Subject__Output } from '../subscribe/Subject.ts';
import type { Long } from '@grpc/proto-loader';

export interface Question {
  'Topic'?: (number);
  'Key'?: (string);
  'Token'?: (string);
  'Index'?: (number | string | Long);
  'Datacenter'?: (string);
  'Namespace'?: (string);
  'Partition'?: (string);
  'PeerName'?: (string);
  'NamedSubject'?: (_subscribe_Subject | null);
}

export interface Question__Output {
  'Topic'?: (number);
  'Key'?: (string);
  'Token'?: (string);
  'Index'?: (number);
  'Datacenter'?: (string);
  'Namespace'?: (string);
  'Partition'?: (string);
  'PeerName'?: (string);
  'NamedSubject'?: (_subscribe_Subject__Output);
}
