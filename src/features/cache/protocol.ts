/**
 * The stream between a server and a cache. The agent sends one `StreamRequest` as the JSON body of a GET. The server responds with lines
 * of JSON: a `Head`, and then any number of `Change`s, each batch followed by a `Confirmation`.
 */
import { Cancellation } from '../../base/cancellation.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { ApiRequest } from '../../ports/request.ts'
import type { Edit } from './edits.ts'

export const streamPath = '/v1/internal/cache/stream'

/** The maximum number of subjects per stream, and per cache. */
export const subjectsMax = 4_096
/** A server confirms a stream at least this often, unless both sides have agreed on a longer interval. */
export const confirmMs = 1_000
/** The longest such interval. With the age of the server's own state, answers stay below three seconds. */
export const confirmMsMax = 2_800

/**
 * Each kind stands for one query of the state. `rights` has no rows: it only keeps a token's permissions confirmed. The name of a
 * `reply` is the path and query of a route with `isCopied`.
 */
export type Kind =
  | 'service'
  | 'service-checks'
  | 'services'
  | 'node'
  | 'node-checks'
  | 'nodes'
  | 'checks'
  | 'key'
  | 'prefix'
  | 'rights'
  | 'reply'

/** A part of the state that a cache follows, such as `service:web`. */
export type Subject = `${Kind}:${string}`

export const kindOf = (subject: Subject): Kind => subject.slice(0, subject.indexOf(':')) as Kind
export const nameOf = (subject: Subject): string => subject.slice(subject.indexOf(':') + 1)
export const isKeyKind = (kind: Kind): boolean => kind === 'key' || kind === 'prefix'

export interface StreamRequest {
  /** Each with the version that the agent has; empty if it has none. */
  readonly subjects: readonly (readonly [subject: Subject, version: string])[]
  /** Where these versions come from. A server of another epoch, or with a lower index, first checks with its leader. */
  readonly known?: { readonly epoch: string; readonly applied: number } | undefined
  /** Makes the server check with its leader first in any case. */
  readonly needsLeader?: boolean | undefined
  /** The longest interval between confirmations that the agent accepts. Absent: `confirmMs`. */
  readonly offerMs?: number | undefined
}

/** The server ends the stream when any of this changes. */
export interface Head {
  /** Indexes of different epochs are not comparable. */
  readonly epoch: string
  /** Identifies the token's permissions. Absent while ACLs are disabled. */
  readonly rights?: string | undefined
  /** The token may read all of these, including names that the server does not know. Absent in files of release 0.4.0. */
  readonly readsAll?: readonly ('node' | 'service')[] | undefined
  /** By the wall clock. Absent if the token does not expire. */
  readonly expiresAtMs?: number | undefined
}

/** In place of a status, in a subject of the kind `checks`: all checks of the catalog, as the web UI reads them. */
export const localChecks = 'local'

/** The list of services with only its mark `sharedNames`. */
export const onlySharedNames = 'shared'

/** A subject's metadata besides its rows. Marks are part of the version. */
export interface Marks {
  /** The server left out rows that the token may not see. */
  readonly isPartial?: true
  /** The server sends no rows, so the agent forwards reads of this subject. */
  readonly refused?: 'denied' | 'too-large' | 'unknown'
  /** Only for a shared name: the peer whose instances the rows are, and the state of that peering. */
  readonly peer?: string
  readonly peerState?: string
  /** Only for the kinds `services` and `checks`. These names resolve, but their local instances are not in the rows. */
  readonly sharedNames?: readonly string[]
  /** Only the kind `reply` has this. */
  readonly frame?: ReplyFrame
}

/** The body consists of `before`, the rows with commas between them, and `after`. */
export interface ReplyFrame {
  readonly status: number
  readonly headers: Readonly<Record<string, string>>
  readonly before: string
  readonly after: string
}

export interface Change {
  readonly subject: Subject
  /** The version that the edits apply to. Absent if they contain all rows. */
  readonly base?: string | undefined
  readonly version: string
  /** The `X-Consul-Index` of responses. */
  readonly index: number
  /** The newest index of the state that the rows come from. */
  readonly applied: number
  readonly marks: Marks
  readonly edits: readonly Edit<unknown>[]
}

/** Confirms that the agent has the current version of every subject. */
export interface Confirmation {
  /** The newest index of the server's state. */
  readonly applied: number
  /** The versions include every write up to this position of the log. */
  readonly position: number
  readonly knownLeader: boolean
  readonly lastContactMs: number
  /**
   * The interval that the server would like from now on. Absent while that is `confirmMs`. The next confirmation
   * follows within `agreedIntervalMs`, and a tenth of a second at most.
   */
  readonly intervalMs?: number | undefined
  /** By the server's monotonic clock, the time since the previous confirmation, or since the request for the first. */
  readonly quietMs: number
}

/** Both sides calculate this from what the other has sent, and so may get any value. */
export function agreedIntervalMs(intervalMs: unknown, offerMs: unknown): number {
  if (typeof intervalMs !== 'number' || typeof offerMs !== 'number') return confirmMs
  return Math.max(confirmMs, Math.min(intervalMs, offerMs, confirmMsMax))
}

export type Message =
  | { readonly head: Head }
  | { readonly change: Change }
  | { readonly confirm: Confirmation }

export const encodeMessage = (message: Message): Buffer => Buffer.from(`${JSON.stringify(message)}\n`)

/** The request that opens a stream with the permissions of this token. Cancel it to close the stream. */
export function streamRequest(body: StreamRequest, secret = ''): ApiRequest {
  return {
    method: 'GET',
    namespace: defaultNamespace,
    path: streamPath,
    query: '',
    headers: secret === '' ? {} : { 'x-consul-token': secret },
    body: Buffer.from(JSON.stringify(body)),
    cancellation: new Cancellation(),
  }
}

const newline = 10

/** Splits the chunks of a stream into lines, and parses each. */
export class LineReader<Line> {
  readonly #begun: Buffer[] = []

  /** Returns the lines that end in this chunk. Throws a `SyntaxError` for one that is not JSON. */
  read(chunk: Buffer): readonly Line[] {
    const lines: Line[] = []
    let start = 0
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, start)) {
      const last = chunk.subarray(start, end)
      const line = this.#begun.length === 0 ? last : Buffer.concat([...this.#begun.splice(0), last])
      start = end + 1
      lines.push(JSON.parse(line.toString()) as Line)
    }
    if (start < chunk.length) this.#begun.push(chunk.subarray(start))
    return lines
  }
}
