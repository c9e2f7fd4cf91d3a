// Original file: proto/consul/subscribe.proto

import type { Struct as _subscribe_Struct, Struct__Output as _subscribe_Struct__Output } from '../subscribe/Struct.ts';

export interface EnvoyExtension {
  'Name'?: (string);
  'Required'?: (boolean);
  'Arguments'?: (_subscribe_Struct | null);
  'ConsulVersion'?: (string);
  'EnvoyVersion'?: (string);
}

export interface EnvoyExtension__Output {
  'Name'?: (string);
  'Required'?: (boolean);
  'Arguments'?: (_subscribe_Struct__Output);
  'ConsulVersion'?: (string);
  'EnvoyVersion'?: (string);
}
