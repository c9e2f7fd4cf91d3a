// Original file: proto/proconsul/raft/v1/raft.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { Frame as _proconsul_raft_v1_Frame, Frame__Output as _proconsul_raft_v1_Frame__Output } from '../../../proconsul/raft/v1/Frame.ts';
import type { Installed as _proconsul_raft_v1_Installed, Installed__Output as _proconsul_raft_v1_Installed__Output } from '../../../proconsul/raft/v1/Installed.ts';
import type { SnapshotPart as _proconsul_raft_v1_SnapshotPart, SnapshotPart__Output as _proconsul_raft_v1_SnapshotPart__Output } from '../../../proconsul/raft/v1/SnapshotPart.ts';

export interface RaftClient extends grpc.Client {
  Ask(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  Ask(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  ask(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  ask(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  
  Exchange(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  Exchange(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  exchange(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  exchange(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output>;
  
  Install(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_SnapshotPart, _proconsul_raft_v1_Installed__Output>;
  Install(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_SnapshotPart, _proconsul_raft_v1_Installed__Output>;
  install(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_SnapshotPart, _proconsul_raft_v1_Installed__Output>;
  install(options?: grpc.CallOptions): grpc.ClientDuplexStream<_proconsul_raft_v1_SnapshotPart, _proconsul_raft_v1_Installed__Output>;
  
}

export interface RaftHandlers extends grpc.UntypedServiceImplementation {
  Ask: grpc.handleBidiStreamingCall<_proconsul_raft_v1_Frame__Output, _proconsul_raft_v1_Frame>;
  
  Exchange: grpc.handleBidiStreamingCall<_proconsul_raft_v1_Frame__Output, _proconsul_raft_v1_Frame>;
  
  Install: grpc.handleBidiStreamingCall<_proconsul_raft_v1_SnapshotPart__Output, _proconsul_raft_v1_Installed>;
  
}

export interface RaftDefinition extends grpc.ServiceDefinition {
  Ask: MethodDefinition<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output, _proconsul_raft_v1_Frame__Output>
  Exchange: MethodDefinition<_proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame, _proconsul_raft_v1_Frame__Output, _proconsul_raft_v1_Frame__Output>
  Install: MethodDefinition<_proconsul_raft_v1_SnapshotPart, _proconsul_raft_v1_Installed, _proconsul_raft_v1_SnapshotPart__Output, _proconsul_raft_v1_Installed__Output>
}
