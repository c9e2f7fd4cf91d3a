/** The messages between the main thread and an HTTP thread. They are sent as JSON, with their binary payloads alongside. */
import type { Socket } from 'node:net'
import type { Fields } from '../../../base/logger.ts'
import type { Repeat } from '../../../ports/lease.ts'
import type { ApiReply, ApiRequest, Caller } from '../../../ports/request.ts'
import type { TlsSettings } from '../../../ports/tls.ts'

type RequestHead = Pick<ApiRequest, 'method' | 'namedNamespace' | 'path' | 'query' | 'headers'> & {
  readonly caller: Caller
}

export interface RequestMessage extends RequestHead {
  readonly type: 'request'
  readonly id: number
  readonly hasStream: boolean
  /** The thread wants a lease in this slot. */
  readonly slot: number | undefined
}

export interface ReplyMessage extends Pick<ApiReply, 'status' | 'headers'> {
  readonly type: 'reply'
  readonly id: number
  readonly hasStream: boolean
  /** If undefined, the request's slot is free again. */
  readonly grant: Grant | undefined
}

/** The conditions of a lease that its thread must check. */
export interface Grant {
  readonly isStale: boolean
  /** The wall-clock time at which the lease expires. */
  readonly expiresAtMs: number | undefined
}

/** Messages for a request or reply body, identified by the request ID. The reader sends the first two types. */
export type StreamMessage =
  | { readonly type: 'pull' | 'drop' | 'chunk' | 'end'; readonly id: number }
  | { readonly type: 'broken'; readonly id: number; readonly reason: string }

export type LogMethod = 'debug' | 'info' | 'warn' | 'error'

interface LogMessage {
  readonly type: 'log'
  readonly method: LogMethod
  /** The logger's own fields, such as its area. */
  readonly own: Fields
  readonly sentence: string
  readonly fields: Fields | undefined
}

export type ToMain =
  | RequestMessage
  | StreamMessage
  | LogMessage
  | { readonly type: 'ready' | 'stopped' | 'closes-reported' }
  | { readonly type: 'cancel' | 'hang-up' | 'barrier'; readonly id: number }
  | { readonly type: 'closed'; readonly connection: number }
  | ({ readonly type: 'repeated'; readonly slot: number } & Repeat)
  | { readonly type: 'release'; readonly slot: number }
  | ({ readonly type: 'audit'; readonly id: number } & RequestHead)
  | {
      readonly type: 'audited'
      readonly id: number
      readonly status: number
      readonly namespace?: string | undefined
    }

export type ToThread =
  | ReplyMessage
  | StreamMessage
  | { readonly type: 'barrier'; readonly id: number; readonly hasPassed: boolean }
  /** The payload of this message is the session ticket keys. */
  | { readonly type: 'tls'; readonly settings: TlsSettings | undefined }
  | { readonly type: 'stop' }
  | { readonly type: 'report-closes' }

/** Sent as a separate message, because a socket cannot be encoded as JSON. */
export interface NewConnection {
  readonly connection: number
  readonly isTls: boolean
  readonly socket: Socket
  /** Passed explicitly, because a socket no longer reports its peer's address after a connection reset. */
  readonly caller: Caller
}
