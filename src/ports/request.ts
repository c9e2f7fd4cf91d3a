/** An API request is plain data, so it can be handled here or sent to another agent unchanged. */
import {
  locateAny,
  queryText,
  type AnyParts,
  type Arguments,
  type Route,
} from '../../sdk/src/transport/request.ts'
import { defaultNamespace, type PortRule } from '../domain/namespace.ts'
import type { PeerCertificate } from 'node:tls'
import { Cancellation } from '../base/cancellation.ts'
import { codeHeader, codeOf } from '../base/error-code.ts'
import { RegistryError } from '../base/failure.ts'
import type { Denial } from './denials.ts'
import type { Lease } from './lease.ts'
import type { Commit, Receipt, Stamp, StampGuard } from './stamp.ts'

/**
 * A body of any length. A slow reader slows down the sender.
 */
export interface BodyStream extends AsyncIterable<Buffer> {
  /** True if it can no longer be read from its start, so the request cannot be sent to another agent. */
  readonly isSpent: boolean
}

export interface ApiRequest {
  /** Upper case. */
  readonly method: string
  /** Percent-encoded, starts with `/`, and contains no query. */
  readonly path: string
  /** `default` until the first agent has selected it. Others travel as the prefix `/ns/NAME`, which `path` never has. */
  readonly namespace: string
  /** What the caller's prefix names, unchecked. The selection removes it. */
  readonly namedNamespace?: string | undefined
  /** Raw, without `?`. Empty if there is none. */
  readonly query: string
  /** Lower-case names. Contains only headers that handlers read (`x-consul-token`, `accept-encoding`, …). */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
  /** For endpoints that receive files. It replaces `body`, which is then empty, and ends with the reply. */
  readonly stream?: BodyStream
  /** Cancelled when the client has disconnected. Waiting handlers must then stop. */
  readonly cancellation: Cancellation
  /**
   * For a program's write: cancelled as soon as the program may have given up. Over HTTP/1.1, that looks the same as a client that
   * has only closed its sending side, and still waits. It is not passed on to other agents.
   */
  readonly hangUp?: Cancellation | undefined
  /**
   * The socket of the HTTP client, without an address if another agent relays the request. Its reply may be a stream.
   * Undefined if an agent reads the reply itself.
   */
  readonly caller?: Caller | undefined
  /** The agent reads this for a local application, in a watch or for xDS. It is not passed on to other agents. */
  readonly isForProgram?: true
  /** The rule of the namespace listener that received it. It is not passed on to other agents. */
  readonly listener?: PortRule
  /** On a server: the agent that sent the request. It is not passed on to other agents. */
  readonly peer?: Peer
  /** On a server: an HTTP thread wants to cache the response. It is not passed on to other agents. */
  readonly lease?: Lease | undefined
  /** Only agents can set it. */
  readonly stamp?: Stamp | undefined
  /** On the leader: the handler passes this to the registry with its command. */
  readonly guard?: StampGuard
  /** On the leader: the write has been executed, so only its reply is needed. */
  readonly receipt?: Receipt
}

export interface Peer {
  /** The peer's IP address; empty if it is unknown. */
  readonly address: string
  /** The name that the peer has given. Consul's agents give none. */
  readonly node?: string | undefined
  /** The peer is a Consul agent. */
  readonly isLegacy: boolean
  /** The ID of the cluster that a client agent belongs to. */
  readonly expectedCluster?: string | undefined
  /** The peer keeps following the result until the request is cancelled. */
  readonly isSubscribed?: boolean
  /** Undefined unless the peer has presented a valid certificate. */
  readonly certificate?: () => PeerCertificate | undefined
}

/** Accepts an IP address with or without a port, as sockets and gRPC report it. */
export function peerAddress(text: string | undefined, { hasPort }: { readonly hasPort: boolean }): string {
  if (text === undefined || text === 'unknown') return ''
  return (hasPort ? text.replace(/:\d+$/, '') : text).replace(/^\[|\]$/g, '').replace(/^::ffff:/, '')
}

export interface Caller {
  /** Undefined for Unix sockets, and after the client disconnected. */
  readonly remoteAddress?: string | undefined
  readonly remotePort?: number | undefined
}

/** Sends a short chunk of a streamed reply. False if it would have to wait, and then nothing is sent. */
export type SendNow = (chunk: Buffer) => boolean

export interface ApiReply {
  readonly status: number
  /** Names as they are sent. Content-Length is added later, except for a stream of known length. */
  readonly headers: Readonly<Record<string, string>>
  readonly body: Buffer
  /**
   * Replaces `body`, which is then empty. If it fails, the client must notice that the reply is incomplete.
   */
  readonly stream?: AsyncIterable<Buffer>
  /**
   * For a `stream` that sends many short chunks. If it goes straight to a connection, that calls this with a shorter way.
   * The source may use it only while its reader waits for the next chunk.
   */
  readonly onShortPath?: (send: SendNow) => void
  /** For writes: the log index of the change. The agent that forwarded the request waits for it. */
  readonly appliedIndex?: number | undefined
  /** Set by the leader for the server that forwarded the write: the leader's term. */
  readonly appliedTerm?: number | undefined
  /** The leader's ID, if the server that received the request forwarded it there. */
  readonly leader?: string | undefined
  /** The log has an entry with the request's stamp, so no other attempt can take effect. */
  readonly hasReceipt?: boolean | undefined
  /** How far the server at the other end of the link was when it replied. Undefined below format level 6. */
  readonly commit?: Commit | undefined
  /** What to record if this refusal is final. It is not passed on to other agents. */
  readonly denial?: Denial | undefined
}

/** Marks a stream as a text that ends, although its length is not known yet. */
export const unknownLength = { 'Transfer-Encoding': 'chunked' } as const

/** Whether the reply is a long text in pieces, and not a file or an endless stream. */
export function isStreamedText({ stream, headers }: ApiReply): boolean {
  return stream !== undefined && ('Content-Length' in headers || 'Transfer-Encoding' in headers)
}

/** Never rejects: every failure becomes a reply with a status and an error message. */
export type ApiHandler = (request: ApiRequest) => Promise<ApiReply>

const noBody = Buffer.alloc(0)

/** A request to a described endpoint, as in `apiCall('GET /v1/catalog/node/{node}', { path: { node } })`. */
export function apiCall<R extends Route>(route: R, ...parts: Arguments<R>): ApiRequest
export function apiCall(route: Route, parts: AnyParts = {}): ApiRequest {
  const { method, path, query } = locateAny(route, parts)
  const { body } = parts
  const target = path + queryText(query)
  if (typeof body !== 'string' && !(body instanceof Uint8Array)) return apiRequest(method, target, body)
  return { ...apiRequest(method, target), body: Buffer.from(body) }
}

/** For internal routes, and for targets that are already encoded. */
export function apiRequest(method: string, target: string, body?: unknown): ApiRequest {
  const [path = '', query = ''] = target.split('?')
  const bytes = body === undefined ? noBody : Buffer.from(JSON.stringify(body))
  return {
    method,
    namespace: defaultNamespace,
    path,
    query,
    headers: {},
    body: bytes,
    cancellation: new Cancellation(),
  }
}

/** Wraps a handler so that all its requests are for this namespace. */
export function boundTo<Request extends ApiRequest, Result>(
  namespace: string,
  next: (request: Request) => Result,
): (request: Request) => Result {
  return (request) => next(request.namespace === namespace ? request : { ...request, namespace })
}

/** Creates the reply to a failed request: status, code and message. */
export function replyOf(error: unknown): ApiReply {
  const [status, code] = error instanceof RegistryError ? [error.status, codeHeader(error)] : [500, {}]
  const text = error instanceof Error ? error.message : String(error)
  const headers = { 'Content-Type': 'text/plain; charset=utf-8', ...code }
  return { status, headers, body: Buffer.from(text) }
}

/** Whether the request was rejected before it could change anything, so it can be sent again. */
export function hadNoEffect(reply: ApiReply): boolean {
  const code = codeOf(reply)
  return code === 'raft.no-leader' || code === 'raft.not-leader'
}

const doubtfulCodes = new Set<string | undefined>([
  'raft.outcome-unknown',
  'link.lost',
  'link.timeout',
  'api.cancelled',
])

/** Whether this reply leaves open if the write takes effect. */
export const isInDoubt = (reply: ApiReply): boolean =>
  reply.status !== 200 && doubtfulCodes.has(codeOf(reply))

/** The index of a response, or 0 if it has none. */
export const indexIn = ({ headers }: ApiReply): number => Number(headers['X-Consul-Index']) || 0

/** Whether the response omits something that the token may not read. */
export const isPartial = ({ headers }: ApiReply): boolean =>
  headers['X-Consul-Results-Filtered-By-Acls'] === 'true'

/**
 * Whether a server without a leader responded with older data than `index`. With a leader, a lower index may also mean that the cluster
 * was rebuilt.
 */
export function isBehind({ headers }: ApiReply, index: number): boolean {
  return headers['X-Consul-Knownleader'] === 'false' && Number(headers['X-Consul-Index']) < index
}

/** If a server's state is older, agents look for a better server. */
export const outdatedMs = 3_000

/** Asks `/v1/status/leader` for the headers that `isLagging` reads. Only agents send it. */
export const probeHeader = 'x-proconsul-probe'

/** Whether a server that has a leader responded from a stale state. Then other servers are probably current. */
export function isLagging({ headers }: ApiReply): boolean {
  return headers['X-Consul-Knownleader'] === 'true' && Number(headers['X-Consul-Lastcontact']) > outdatedMs
}

/** Whether a server that was the leader, or seemed to be, had the request. Others reply that there is none. */
export function wasWithLeader(reply: ApiReply): boolean {
  return codeOf(reply) === 'raft.not-leader'
}

/** Whether the request was rejected without effect and can still be sent to another server. */
export function canTryAnotherServer({ stream }: ApiRequest, reply: ApiReply): boolean {
  return hadNoEffect(reply) && !stream?.isSpent
}

/** The same request for an agent that reads the reply itself, and so needs it as a whole body. */
export function withoutCaller(request: ApiRequest): ApiRequest {
  const { caller: _, ...rest } = request
  return rest
}
