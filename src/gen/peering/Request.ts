// Original file: proto/consul/peering.proto

import type { Rejection as _peering_Rejection, Rejection__Output as _peering_Rejection__Output } from '../peering/Rejection.ts';

export interface Request {
  'peerId'?: (string);
  'nonce'?: (string);
  'type'?: (string);
  'error'?: (_peering_Rejection | null);
}

export interface Request__Output {
  'peerId'?: (string);
  'nonce'?: (string);
  'type'?: (string);
  'error'?: (_peering_Rejection__Output);
}
