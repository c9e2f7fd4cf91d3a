// Original file: proto/consul/subscribe.proto

import type { JsonValue as _subscribe_JsonValue, JsonValue__Output as _subscribe_JsonValue__Output } from '../subscribe/JsonValue.ts';

export interface Struct {
  'Fields'?: ({[key: string]: _subscribe_JsonValue});
}

export interface Struct__Output {
  'Fields'?: ({[key: string]: _subscribe_JsonValue__Output});
}
