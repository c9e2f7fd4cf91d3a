// Original file: proto/proconsul/agent/v1/link.proto

import type { Frame as _proconsul_agent_v1_Frame, Frame__Output as _proconsul_agent_v1_Frame__Output } from '../../../proconsul/agent/v1/Frame.ts';
import type { Long } from '@grpc/proto-loader';

export interface Frames {
  'frames'?: (_proconsul_agent_v1_Frame)[];
  'position'?: (number | string | Long);
  'cluster'?: (string);
  'reconnect'?: (boolean);
}

export interface Frames__Output {
  'frames'?: (_proconsul_agent_v1_Frame__Output)[];
  'position'?: (number);
  'cluster'?: (string);
  'reconnect'?: (boolean);
}
