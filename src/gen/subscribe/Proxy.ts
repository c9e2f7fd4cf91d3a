// Original file: proto/consul/subscribe.proto

import type { Struct as _subscribe_Struct, Struct__Output as _subscribe_Struct__Output } from '../subscribe/Struct.ts';
import type { Upstream as _subscribe_Upstream, Upstream__Output as _subscribe_Upstream__Output } from '../subscribe/Upstream.ts';
import type { MeshGateway as _subscribe_MeshGateway, MeshGateway__Output as _subscribe_MeshGateway__Output } from '../subscribe/MeshGateway.ts';
import type { Expose as _subscribe_Expose, Expose__Output as _subscribe_Expose__Output } from '../subscribe/Expose.ts';
import type { TransparentProxy as _subscribe_TransparentProxy, TransparentProxy__Output as _subscribe_TransparentProxy__Output } from '../subscribe/TransparentProxy.ts';
import type { EnvoyExtension as _subscribe_EnvoyExtension, EnvoyExtension__Output as _subscribe_EnvoyExtension__Output } from '../subscribe/EnvoyExtension.ts';
import type { AccessLogs as _subscribe_AccessLogs, AccessLogs__Output as _subscribe_AccessLogs__Output } from '../subscribe/AccessLogs.ts';

export interface Proxy {
  'DestinationServiceName'?: (string);
  'DestinationServiceID'?: (string);
  'LocalServiceAddress'?: (string);
  'LocalServicePort'?: (number);
  'Config'?: (_subscribe_Struct | null);
  'Upstreams'?: (_subscribe_Upstream)[];
  'MeshGateway'?: (_subscribe_MeshGateway | null);
  'Expose'?: (_subscribe_Expose | null);
  'Mode'?: (string);
  'TransparentProxy'?: (_subscribe_TransparentProxy | null);
  'LocalServiceSocketPath'?: (string);
  'EnvoyExtensions'?: (_subscribe_EnvoyExtension)[];
  'AccessLogs'?: (_subscribe_AccessLogs | null);
}

export interface Proxy__Output {
  'DestinationServiceName'?: (string);
  'DestinationServiceID'?: (string);
  'LocalServiceAddress'?: (string);
  'LocalServicePort'?: (number);
  'Config'?: (_subscribe_Struct__Output);
  'Upstreams'?: (_subscribe_Upstream__Output)[];
  'MeshGateway'?: (_subscribe_MeshGateway__Output);
  'Expose'?: (_subscribe_Expose__Output);
  'Mode'?: (string);
  'TransparentProxy'?: (_subscribe_TransparentProxy__Output);
  'LocalServiceSocketPath'?: (string);
  'EnvoyExtensions'?: (_subscribe_EnvoyExtension__Output)[];
  'AccessLogs'?: (_subscribe_AccessLogs__Output);
}
