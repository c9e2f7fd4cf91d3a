// Original file: proto/consul/peering.proto

import type { Instance as _subscribe_Instance, Instance__Output as _subscribe_Instance__Output } from '../subscribe/Instance.ts';

export interface ExportedService {
  'instances'?: (_subscribe_Instance)[];
}

export interface ExportedService__Output {
  'instances'?: (_subscribe_Instance__Output)[];
}
