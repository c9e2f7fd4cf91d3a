// Original file: proto/consul/subscribe.proto

import type { Weights as _subscribe_Weights, Weights__Output as _subscribe_Weights__Output } from '../subscribe/Weights.ts';
import type { Proxy as _subscribe_Proxy, Proxy__Output as _subscribe_Proxy__Output } from '../subscribe/Proxy.ts';
import type { Connect as _subscribe_Connect, Connect__Output as _subscribe_Connect__Output } from '../subscribe/Connect.ts';
import type { Indexes as _subscribe_Indexes, Indexes__Output as _subscribe_Indexes__Output } from '../subscribe/Indexes.ts';
import type { Endpoint as _subscribe_Endpoint, Endpoint__Output as _subscribe_Endpoint__Output } from '../subscribe/Endpoint.ts';
import type { Locality as _subscribe_Locality, Locality__Output as _subscribe_Locality__Output } from '../subscribe/Locality.ts';
import type { NamedPort as _subscribe_NamedPort, NamedPort__Output as _subscribe_NamedPort__Output } from '../subscribe/NamedPort.ts';

export interface Service {
  'Kind'?: (string);
  'ID'?: (string);
  'Service'?: (string);
  'Tags'?: (string)[];
  'Address'?: (string);
  'Meta'?: ({[key: string]: string});
  'Port'?: (number);
  'Weights'?: (_subscribe_Weights | null);
  'EnableTagOverride'?: (boolean);
  'Proxy'?: (_subscribe_Proxy | null);
  'Connect'?: (_subscribe_Connect | null);
  'RaftIndex'?: (_subscribe_Indexes | null);
  'TaggedAddresses'?: ({[key: string]: _subscribe_Endpoint});
  'SocketPath'?: (string);
  'PeerName'?: (string);
  'Locality'?: (_subscribe_Locality | null);
  'Ports'?: (_subscribe_NamedPort)[];
}

export interface Service__Output {
  'Kind'?: (string);
  'ID'?: (string);
  'Service'?: (string);
  'Tags'?: (string)[];
  'Address'?: (string);
  'Meta'?: ({[key: string]: string});
  'Port'?: (number);
  'Weights'?: (_subscribe_Weights__Output);
  'EnableTagOverride'?: (boolean);
  'Proxy'?: (_subscribe_Proxy__Output);
  'Connect'?: (_subscribe_Connect__Output);
  'RaftIndex'?: (_subscribe_Indexes__Output);
  'TaggedAddresses'?: ({[key: string]: _subscribe_Endpoint__Output});
  'SocketPath'?: (string);
  'PeerName'?: (string);
  'Locality'?: (_subscribe_Locality__Output);
  'Ports'?: (_subscribe_NamedPort__Output)[];
}
