// Original file: proto/proconsul/raft/v1/raft.proto


export interface Frame {
  'messages'?: (Buffer | Uint8Array | string);
  'reports'?: (Buffer | Uint8Array | string);
}

export interface Frame__Output {
  'messages'?: (Buffer);
  'reports'?: (Buffer);
}
