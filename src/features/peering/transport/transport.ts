/** What links need from TLS and HTTP/2. The cluster simulator has neither, and replaces `grpc.ts`. */
import type { Socket } from 'node:net'
import type { Call } from '../protocol/channel.ts'
import type { Identity } from '../state/peerings.ts'

export interface CallTarget {
  readonly serverName: string
  /** In PEM. Nothing else is trusted. */
  readonly roots: readonly string[]
  readonly method: string
}

/** Secures a connection, and opens one call on it. Rejects with a `PeerError`. */
export type OpenCall = (socket: Socket, target: CallTarget, signal: AbortSignal) => Promise<Call>

export interface IncomingCall extends Call {
  readonly serverName: string
  readonly method: string
  /** The caller has presented a secret, and may now make us buffer more. */
  admit(): void
}

export interface CallHandler {
  /** Without one, the handshake fails. */
  identityOf(serverName: string): Identity | undefined
  serve(call: IncomingCall): void
}

/** Serves one call on a new connection. */
export type AcceptCall = (socket: Socket, handler: CallHandler) => void
