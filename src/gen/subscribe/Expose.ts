// Original file: proto/consul/subscribe.proto

import type { ExposePath as _subscribe_ExposePath, ExposePath__Output as _subscribe_ExposePath__Output } from '../subscribe/ExposePath.ts';

export interface Expose {
  'Checks'?: (boolean);
  'Paths'?: (_subscribe_ExposePath)[];
}

export interface Expose__Output {
  'Checks'?: (boolean);
  'Paths'?: (_subscribe_ExposePath__Output)[];
}
