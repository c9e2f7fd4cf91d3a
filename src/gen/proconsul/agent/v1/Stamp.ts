// Original file: proto/proconsul/agent/v1/link.proto

import type { Long } from '@grpc/proto-loader';

export interface Stamp {
  'id'?: (string);
  'cluster'?: (string);
  'position'?: (number | string | Long);
  'isRetry'?: (boolean);
  'withdrawn'?: (string)[];
}

export interface Stamp__Output {
  'id'?: (string);
  'cluster'?: (string);
  'position'?: (number);
  'isRetry'?: (boolean);
  'withdrawn'?: (string)[];
}
