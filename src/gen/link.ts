import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { Frame as _proconsul_agent_v1_Frame, Frame__Output as _proconsul_agent_v1_Frame__Output } from './proconsul/agent/v1/Frame.ts';
import type { Frames as _proconsul_agent_v1_Frames, Frames__Output as _proconsul_agent_v1_Frames__Output } from './proconsul/agent/v1/Frames.ts';
import type { LinkClient as _proconsul_agent_v1_LinkClient, LinkDefinition as _proconsul_agent_v1_LinkDefinition } from './proconsul/agent/v1/Link.ts';
import type { ReplyHead as _proconsul_agent_v1_ReplyHead, ReplyHead__Output as _proconsul_agent_v1_ReplyHead__Output } from './proconsul/agent/v1/ReplyHead.ts';
import type { RequestHead as _proconsul_agent_v1_RequestHead, RequestHead__Output as _proconsul_agent_v1_RequestHead__Output } from './proconsul/agent/v1/RequestHead.ts';
import type { Stamp as _proconsul_agent_v1_Stamp, Stamp__Output as _proconsul_agent_v1_Stamp__Output } from './proconsul/agent/v1/Stamp.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  proconsul: {
    agent: {
      v1: {
        Frame: MessageTypeDefinition<_proconsul_agent_v1_Frame, _proconsul_agent_v1_Frame__Output>
        Frames: MessageTypeDefinition<_proconsul_agent_v1_Frames, _proconsul_agent_v1_Frames__Output>
        Link: SubtypeConstructor<typeof grpc.Client, _proconsul_agent_v1_LinkClient> & { service: _proconsul_agent_v1_LinkDefinition }
        ReplyHead: MessageTypeDefinition<_proconsul_agent_v1_ReplyHead, _proconsul_agent_v1_ReplyHead__Output>
        RequestHead: MessageTypeDefinition<_proconsul_agent_v1_RequestHead, _proconsul_agent_v1_RequestHead__Output>
        Stamp: MessageTypeDefinition<_proconsul_agent_v1_Stamp, _proconsul_agent_v1_Stamp__Output>
      }
    }
  }
}

