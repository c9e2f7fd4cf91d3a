// Original file: proto/consul/peering.proto

import type { Content as _peering_Content, Content__Output as _peering_Content__Output } from '../peering/Content.ts';

export interface Resource {
  'nonce'?: (string);
  'type'?: (string);
  'id'?: (string);
  'content'?: (_peering_Content | null);
  'operation'?: (number);
}

export interface Resource__Output {
  'nonce'?: (string);
  'type'?: (string);
  'id'?: (string);
  'content'?: (_peering_Content__Output);
  'operation'?: (number);
}
