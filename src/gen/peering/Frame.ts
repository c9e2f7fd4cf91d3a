// Original file: proto/consul/peering.proto

import type { Open as _peering_Open, Open__Output as _peering_Open__Output } from '../peering/Open.ts';
import type { Request as _peering_Request, Request__Output as _peering_Request__Output } from '../peering/Request.ts';
import type { Resource as _peering_Resource, Resource__Output as _peering_Resource__Output } from '../peering/Resource.ts';
import type { Empty as _peering_Empty, Empty__Output as _peering_Empty__Output } from '../peering/Empty.ts';

export interface Frame {
  'open'?: (_peering_Open | null);
  'request'?: (_peering_Request | null);
  'resource'?: (_peering_Resource | null);
  'terminated'?: (_peering_Empty | null);
  'heartbeat'?: (_peering_Empty | null);
}

export interface Frame__Output {
  'open'?: (_peering_Open__Output);
  'request'?: (_peering_Request__Output);
  'resource'?: (_peering_Resource__Output);
  'terminated'?: (_peering_Empty__Output);
  'heartbeat'?: (_peering_Empty__Output);
}
