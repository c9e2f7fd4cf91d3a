// Original file: proto/consul/subscribe.proto

import type { Struct as _subscribe_Struct, Struct__Output as _subscribe_Struct__Output } from '../subscribe/Struct.ts';
import type { Items as _subscribe_Items, Items__Output as _subscribe_Items__Output } from '../subscribe/Items.ts';

export interface JsonValue {
  'Null'?: (number);
  'Number'?: (number | string);
  'Text'?: (string);
  'Flag'?: (boolean);
  'Members'?: (_subscribe_Struct | null);
  'List'?: (_subscribe_Items | null);
  'Kind'?: "Null"|"Number"|"Text"|"Flag"|"Members"|"List";
}

export interface JsonValue__Output {
  'Null'?: (number);
  'Number'?: (number);
  'Text'?: (string);
  'Flag'?: (boolean);
  'Members'?: (_subscribe_Struct__Output);
  'List'?: (_subscribe_Items__Output);
}
