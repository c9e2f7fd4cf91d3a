/** The client's errors, and whether a request may be retried. */

/** The agent rejected a request, or failed to execute it. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  /**
   * Such as `raft.no-leader`; Proconsul's docs/errors.md lists them. Consul sends no codes, so there this is only set for errors with
   * known messages. Compare codes, not messages.
   */
  readonly code: string | undefined

  constructor(
    message: string,
    { status, code }: { readonly status: number; readonly code?: string | undefined },
  ) {
    super(message)
    this.status = status
    this.code = code ?? codeOfText(message, status)
  }
}

/** A server without a leader rejected the token. Its state may simply be too stale to know the token. */
export class UnconfirmedRefusal extends ApiError {}

/** Whether the same request may succeed later, if it has succeeded before. */
export const isServerFault = (error: unknown): boolean =>
  error instanceof UnconfirmedRefusal || (error instanceof ApiError && error.status >= 500)

/** The agent did not respond. */
export class ConnectionError extends Error {
  override readonly name = 'ConnectionError'
  /** The system error code, such as `ECONNREFUSED`. */
  readonly code: string | undefined
  /** Whether it is certain that the agent has not received the request. */
  readonly isUnsent: boolean

  constructor(address: string, cause: Error & SystemError) {
    // If a name has several addresses, the error has a code and no message.
    super(`no answer from an agent at ${address}: ${cause.message || cause.code}`, { cause })
    this.code = cause.code
    this.isUnsent = isUnsent(cause)
  }
}

interface SystemError {
  readonly code?: string
  readonly syscall?: string
}

/** Whether a system error means that nothing was sent. A host can also become unreachable during a request. */
export const isUnsent = ({ code = '', syscall = '' }: SystemError = {}): boolean =>
  syscall === 'connect' || (unsent.has(code) && !/^(read|write)/.test(syscall))

const unsent = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'EADDRNOTAVAIL',
  'ENOENT',
  'UND_ERR_CONNECT_TIMEOUT',
])

/** Recognises errors by their text, for Consul. */
const texts: readonly (readonly [RegExp, string])[] = [
  [/No cluster leader/, 'raft.no-leader'],
  [/node is not the leader/, 'raft.not-leader'],
  [/leadership lost while committing log/, 'raft.outcome-unknown'],
  [/No known Consul servers/, 'agent.no-servers'],
  [/rpc error making call: .*(EOF|connection|timeout)|rpc error getting client/, 'link.lost'],
  [/No path to datacenter/, 'dc.unknown'],
  [/^rate limit exceeded/, 'api.busy'],
  // Sent without a code, before the agent reads the request.
  [/file descriptors and refuses new connections/, 'api.busy'],
]

function codeOfText(message: string, status: number): string | undefined {
  return status >= 500 ? texts.find(([text]) => text.test(message))?.[1] : undefined
}

/** Nothing was changed, and the next attempt may succeed. */
const unapplied = new Set([
  'raft.no-leader',
  'raft.not-leader',
  'raft.overloaded',
  'raft.cannot-write',
  'access.unresolved',
  'agent.no-servers',
  'agent.stopping',
  'api.busy',
  'limits.leader-rate',
])
/** The request may have been executed. */
const unclear = new Set(['raft.outcome-unknown', 'link.lost', 'link.timeout', 'dc.unreachable'])

/** `isRepeatable` means that the request is idempotent. */
export function mayRepeat(error: unknown, isRepeatable: boolean): boolean {
  if (error instanceof ConnectionError) return isRepeatable || error.isUnsent
  if (!(error instanceof ApiError)) return false
  const { status, code = '' } = error
  // An exceeded quota persists until an operator frees space.
  if (status === 507) return false
  return status === 429 || unapplied.has(code) || (isRepeatable && (unclear.has(code) || status >= 502))
}

/** Some endpoints use the status of a transient error for a result, such as 503 for a critical service. Only the error has a code. */
export const isTransient = (status: number, code: string | undefined): boolean =>
  code !== undefined && mayRepeat(new ApiError('', { status, code }), true)
