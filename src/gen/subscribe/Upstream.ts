// Original file: proto/consul/subscribe.proto

import type { Struct as _subscribe_Struct, Struct__Output as _subscribe_Struct__Output } from '../subscribe/Struct.ts';
import type { MeshGateway as _subscribe_MeshGateway, MeshGateway__Output as _subscribe_MeshGateway__Output } from '../subscribe/MeshGateway.ts';

export interface Upstream {
  'DestinationType'?: (string);
  'DestinationNamespace'?: (string);
  'DestinationName'?: (string);
  'Datacenter'?: (string);
  'LocalBindAddress'?: (string);
  'LocalBindPort'?: (number);
  'Config'?: (_subscribe_Struct | null);
  'MeshGateway'?: (_subscribe_MeshGateway | null);
  'CentrallyConfigured'?: (boolean);
  'LocalBindSocketPath'?: (string);
  'LocalBindSocketMode'?: (string);
  'DestinationPartition'?: (string);
  'DestinationPeer'?: (string);
}

export interface Upstream__Output {
  'DestinationType'?: (string);
  'DestinationNamespace'?: (string);
  'DestinationName'?: (string);
  'Datacenter'?: (string);
  'LocalBindAddress'?: (string);
  'LocalBindPort'?: (number);
  'Config'?: (_subscribe_Struct__Output);
  'MeshGateway'?: (_subscribe_MeshGateway__Output);
  'CentrallyConfigured'?: (boolean);
  'LocalBindSocketPath'?: (string);
  'LocalBindSocketMode'?: (string);
  'DestinationPartition'?: (string);
  'DestinationPeer'?: (string);
}
