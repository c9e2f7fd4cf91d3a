import { heapShare } from '../system/heap-share.ts'

/** Limits for connections of Consul agents. `limits.rpc_max_conns_per_client` limits their number. */
export interface ConsulLimits {
  /** Per connection. An agent needs one for each of its blocking queries. */
  readonly streamsMax: number
  /** The limit for all connections combined, not counting the first streams of each. */
  readonly allStreamsMax: number
  readonly callBytesMax: number
  /** Time from the first byte of a call to the last. */
  readonly callMs: number
  /** Replies that a connection is too slow to receive. */
  readonly queueBytesMax: number
  /** Agents send something every 30 s. A stopped agent does not, and its calls and replies only waste memory. */
  readonly silentMs: number
}

/** The memory of a stream without a call. */
const streamBytes = 2_048

export const consulLimits: ConsulLimits = {
  streamsMax: 4_096,
  allStreamsMax: Math.floor(heapShare(1 / 4) / streamBytes),
  callBytesMax: 8 * 1_048_576,
  callMs: 60_000,
  queueBytesMax: 134_217_728,
  silentMs: 100_000,
}
