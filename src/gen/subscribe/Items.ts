// Original file: proto/consul/subscribe.proto

import type { JsonValue as _subscribe_JsonValue, JsonValue__Output as _subscribe_JsonValue__Output } from '../subscribe/JsonValue.ts';

export interface Items {
  'Values'?: (_subscribe_JsonValue)[];
}

export interface Items__Output {
  'Values'?: (_subscribe_JsonValue__Output)[];
}
