/** The limits of the gRPC servers behind the server port. */
import type { ServerOptions } from '@grpc/grpc-js'
import { rarePingOptions, streamOptions } from '../outgoing-stream.ts'
import { withinLimits, type MessageLimits } from './intake.ts'

const mebibyte = 1_048_576

export const agentMessages: MessageLimits = {
  messageBytesMax: 64 * mebibyte,
  arrivingBytesMax: 256 * mebibyte,
}
/** The limits for clients that request their first certificate and are therefore unauthenticated. */
export const newcomerMessages: MessageLimits = { messageBytesMax: 65_536, arrivingBytesMax: 16 * mebibyte }

export function serverOptions(limits: MessageLimits): ServerOptions {
  return {
    ...streamOptions,
    // Callers detect a lost server with their own pings. Ours only free resources, and thousands of them are most of an idle server's work.
    ...rarePingOptions,
    // Our agents open a connection for each stream.
    'grpc.max_concurrent_streams': 16,
    // Nothing reads these statistics, which every connection and message would update.
    'grpc.enable_channelz': 0,
    interceptors: [withinLimits(limits)],
  }
}
