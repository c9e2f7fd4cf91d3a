/**
 * Limits of each stream between two agents, unless noted otherwise. Requests beyond them get status 413 or
 * 429 with an explanation.
 */
export interface LinkLimits {
  /** Concurrent requests. A client agent has one for each blocking query. */
  readonly requestsMax: number
  readonly bodyBytesMax: number
  /**
   * The limit on incomplete requests from all agents combined, if it is lower than the memory account allows.
   */
  readonly arrivingBytesMax?: number
  /** Bytes waiting to be sent because the receiver is too slow. */
  readonly queueBytesMax: number
  /** An idle connection is closed after this time, or up to twice as long. */
  readonly unusedMs: number
  /** The pause between two pings of a caller, while it needs them. */
  readonly pingMs: number
  /** On a slow connection, the answer may have to wait for a full window of data. */
  readonly pingTimeoutMs: number
}

export const linkLimits: LinkLimits = {
  requestsMax: 16_384,
  bodyBytesMax: 67_108_864,
  queueBytesMax: 268_435_456,
  unusedMs: 60_000,
  pingMs: 3_000,
  pingTimeoutMs: 10_000,
}
