// Original file: proto/consul/subscribe.proto

import type { Indexes as _subscribe_Indexes, Indexes__Output as _subscribe_Indexes__Output } from '../subscribe/Indexes.ts';

export interface Node {
  'ID'?: (string);
  'Node'?: (string);
  'Address'?: (string);
  'Datacenter'?: (string);
  'TaggedAddresses'?: ({[key: string]: string});
  'Meta'?: ({[key: string]: string});
  'RaftIndex'?: (_subscribe_Indexes | null);
  'PeerName'?: (string);
}

export interface Node__Output {
  'ID'?: (string);
  'Node'?: (string);
  'Address'?: (string);
  'Datacenter'?: (string);
  'TaggedAddresses'?: ({[key: string]: string});
  'Meta'?: ({[key: string]: string});
  'RaftIndex'?: (_subscribe_Indexes__Output);
  'PeerName'?: (string);
}
