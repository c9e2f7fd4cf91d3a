// Original file: proto/proconsul/agent/v1/link.proto

import type { Long } from '@grpc/proto-loader';

export interface ReplyHead {
  'status'?: (number);
  'headers'?: ({[key: string]: string});
  'appliedIndex'?: (number | string | Long);
  'streamed'?: (boolean);
  'appliedTerm'?: (number | string | Long);
  'leader'?: (string);
  'hasReceipt'?: (boolean);
  '_appliedIndex'?: "appliedIndex";
  '_appliedTerm'?: "appliedTerm";
  '_leader'?: "leader";
}

export interface ReplyHead__Output {
  'status'?: (number);
  'headers'?: ({[key: string]: string});
  'appliedIndex'?: (number);
  'streamed'?: (boolean);
  'appliedTerm'?: (number);
  'leader'?: (string);
  'hasReceipt'?: (boolean);
}
