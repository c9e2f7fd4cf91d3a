// Original file: proto/consul/subscribe.proto

import type { Definition as _subscribe_Definition, Definition__Output as _subscribe_Definition__Output } from '../subscribe/Definition.ts';
import type { Indexes as _subscribe_Indexes, Indexes__Output as _subscribe_Indexes__Output } from '../subscribe/Indexes.ts';

export interface Check {
  'Node'?: (string);
  'CheckID'?: (string);
  'Name'?: (string);
  'Status'?: (string);
  'Notes'?: (string);
  'Output'?: (string);
  'ServiceID'?: (string);
  'ServiceName'?: (string);
  'ServiceTags'?: (string)[];
  'Definition'?: (_subscribe_Definition | null);
  'RaftIndex'?: (_subscribe_Indexes | null);
  'Type'?: (string);
  'Interval'?: (string);
  'Timeout'?: (string);
  'PeerName'?: (string);
}

export interface Check__Output {
  'Node'?: (string);
  'CheckID'?: (string);
  'Name'?: (string);
  'Status'?: (string);
  'Notes'?: (string);
  'Output'?: (string);
  'ServiceID'?: (string);
  'ServiceName'?: (string);
  'ServiceTags'?: (string)[];
  'Definition'?: (_subscribe_Definition__Output);
  'RaftIndex'?: (_subscribe_Indexes__Output);
  'Type'?: (string);
  'Interval'?: (string);
  'Timeout'?: (string);
  'PeerName'?: (string);
}
