// Original file: proto/consul/peering.proto

import type { Origin as _peering_Origin, Origin__Output as _peering_Origin__Output } from '../peering/Origin.ts';

export interface Open {
  'peerId'?: (string);
  'streamSecret'?: (string);
  'origin'?: (_peering_Origin | null);
}

export interface Open__Output {
  'peerId'?: (string);
  'streamSecret'?: (string);
  'origin'?: (_peering_Origin__Output);
}
