// Original file: proto/proconsul/agent/v1/link.proto

import type { Stamp as _proconsul_agent_v1_Stamp, Stamp__Output as _proconsul_agent_v1_Stamp__Output } from '../../../proconsul/agent/v1/Stamp.ts';

export interface RequestHead {
  'method'?: (string);
  'path'?: (string);
  'query'?: (string);
  'headers'?: ({[key: string]: string});
  'streamed'?: (boolean);
  'stamp'?: (_proconsul_agent_v1_Stamp | null);
}

export interface RequestHead__Output {
  'method'?: (string);
  'path'?: (string);
  'query'?: (string);
  'headers'?: ({[key: string]: string});
  'streamed'?: (boolean);
  'stamp'?: (_proconsul_agent_v1_Stamp__Output);
}
