/** One ADS stream: connects a client to its source of resources, for as long as its token allows that. */
import { hash } from 'node:crypto'
import { Cancellation } from '../../../base/cancellation.ts'
import { anonymousAccessorId, isFailure } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { ownText } from '../../../base/own-text.ts'
import type { Caller, Callers, Permission } from '../../../ports/access.ts'
import { refusalOf, unknownTokenDenial, type DenialRecorder } from '../../../ports/denials.ts'
import type { Tools } from '../../../ports/tools.ts'
import { decodeRequest, type ClientNode } from './messages.ts'
import {
  bytesOfText,
  Protocol,
  TooManyNames,
  type RejectedResources,
  type Dialect,
  type Response,
  type Snapshot,
} from './protocol.ts'
import { Fallbacks } from './rejections/fallbacks.ts'
import { mismatchedAmong } from './rejections/mismatched.ts'
import { Variants } from './rejections/variants.ts'
import { ReplacedRoutes } from './replaced-routes.ts'
import type { ResourceType } from '../envoy/resource.ts'
import type { SharedEncoder } from './shared-encoder.ts'
import { StreamError, type Configuration, type Feed, type ResourceSource } from './source.ts'
import { continued, type ProxyStatus, type ProxyProblem } from './status/proxy-status.ts'
import { Progress } from './status/progress.ts'
import type { Ending, Roster } from './status/roster.ts'

export interface StreamParts {
  readonly sources: readonly ResourceSource[]
  readonly encoder: SharedEncoder
  /** Undefined if ACLs are disabled. */
  readonly callers: Callers | undefined
  readonly denials?: DenialRecorder | undefined
  readonly defaultToken: () => string
  readonly tools: Pick<Tools, 'clock' | 'log' | 'metrics'>
  readonly wallNowMs: () => number
  /** Notified of each stream that ends. */
  readonly roster?: Pick<Roster, 'noteEnd' | 'noteAttempt'>
}

/** The connection to the client. */
export interface Transport {
  readonly dialect: Dialect
  readonly token: string | undefined
  readonly address?: string
  /** Nothing is written while this is true. The transport calls `flush` when it has room again. */
  isFull(): boolean
  write(response: Response): void
  /** Moves the stream from the unauthenticated budget to this token's budget. */
  assign(accessorId: string): void
  end(error: StreamError): void
}

/** A token check only reads the agent's token cache, unless the entry has expired. */
export const tokenCheckEveryMs = 5_000
/** Within this time, a stream must have sent a request and been assigned to a token's budget. */
export const deadlineMs = 30_000
/** How often a rejected listener or cluster is resent to the client. */
export const retryEveryMs = 5_000
export const rereadEveryMs = 60_000
/** How long a stream with an unknown token has to identify itself. */
export const namingMsMax = 1_000
const messageLengthMax = 4_096

export class Stream {
  readonly #parts: StreamParts
  readonly #transport: Transport
  readonly #protocol: Protocol
  readonly #fallbacks: Fallbacks
  readonly #variants: Variants
  readonly #replacedRoutes: ReplacedRoutes
  readonly #progress: Progress
  readonly #cancellation = new Cancellation()
  readonly #startMs: number
  #log: Logger
  readonly #cancelDeadline: () => void
  #cancelTimer = (): void => {}
  #cancelRetry: (() => void) | undefined
  #cancelReread: (() => void) | undefined
  #isAssigned = false
  #isResumed = false
  #tokenHash: string
  #nodeBytes = 0
  #node: ClientNode | undefined
  #feed: Feed | undefined
  #newest: Configuration | undefined
  /** The newest configuration that the token was allowed to get. */
  #admitted: Configuration | undefined
  #snapshot: Snapshot | undefined
  #refused: ProxyProblem | undefined
  /** If set, the stream is closed with this error at its first request. */
  #tokenError: Error | undefined

  constructor(transport: Transport, parts: StreamParts) {
    this.#parts = parts
    this.#transport = transport
    this.#protocol = new Protocol(transport.dialect)
    this.#fallbacks = new Fallbacks(this.#protocol, parts.encoder)
    this.#variants = new Variants(this.#protocol, parts.encoder)
    this.#replacedRoutes = new ReplacedRoutes(this.#protocol)
    this.#progress = new Progress(this.#protocol, this.#fallbacks, parts.wallNowMs)
    this.#tokenHash = hashOf(transport.token)
    this.#startMs = parts.wallNowMs()
    this.#log = parts.tools.log
    this.#cancelDeadline = parts.tools.clock.after(deadlineMs, () => {
      if (this.#node && this.#isAssigned) return
      const reason = this.#node
        ? `the stream was not authorized within ${deadlineMs / 1_000} s; register the proxy, and give it a token`
        : 'the stream began without a request'
      this.fail(new StreamError('DEADLINE_EXCEEDED', reason))
    })
  }

  /** The memory that the client's requests occupy. */
  get heldBytes(): number {
    return this.#nodeBytes + this.#protocol.heldBytes + (this.#feed?.heldBytes ?? 0)
  }

  /** Runs before the first request: assigns the stream to its header token's budget, or closes it soon if the token is unknown. */
  async identify(): Promise<void> {
    if (!this.#parts.callers) this.#assign('')
    else if (this.#transport.token)
      await this.#isAllowed(undefined).catch((error: unknown) => {
        if (this.#cancellation.cancelled) return
        this.#tokenError = error as Error
        this.#cancelTimer = this.#parts.tools.clock.after(namingMsMax, () => this.fail(error))
      })
  }

  /** Undefined before the first request. */
  get status(): ProxyStatus | undefined {
    const admitted = this.#admitted
    const server = this.#feed?.server
    return (
      this.#node && {
        node: this.#node,
        dialect: this.#transport.dialect,
        startMs: this.#startMs,
        tokenHash: this.#tokenHash,
        isIdentified: this.#isAssigned,
        isAuthorized: Boolean(admitted?.permission ?? admitted?.isAuthorized),
        service: admitted?.service ?? server?.service ?? '',
        isServer: server !== undefined,
        // A gRPC server without its own listener receives no denies, regardless of the state of its channels.
        isConfigured: this.#snapshot !== undefined && !server?.isLoading,
        isResumed: this.#isResumed,
        validUntilMs: admitted?.validUntilMs,
        missing: admitted?.missing ?? [],
        files: admitted?.files ?? [],
        refused: this.#refused,
        ...this.#progress.status(admitted?.heldBack ?? []),
      }
    )
  }

  receive(bytes: Uint8Array): void {
    if (this.#cancellation.cancelled) return
    try {
      const { node, request } = decodeRequest(this.#transport.dialect, bytes)
      if (!this.#node) this.#begin(node)
      if (!request) return
      this.#isResumed ||= Object.keys(request.initialVersions).length > 0
      const blame = this.#protocol.receive(request)
      this.#variants.noteRequest(request)
      if (blame) this.#noteRejection(request.type, blame)
      if (this.#replacedRoutes.noteRequest(request) && this.#admitted) this.#apply(this.#admitted)
      this.#snapshot = this.#fallbacks.snapshot()
      this.#feed?.subscribe?.(request.type, this.#protocol.namesOf(request.type))
      this.flush()
    } catch (error) {
      this.fail(error)
    }
  }

  flush(): void {
    while (this.#snapshot && !this.#cancellation.cancelled && !this.#transport.isFull()) {
      const response = this.#protocol.next(this.#snapshot)
      if (!response) return
      this.#parts.tools.metrics.meter('xds.server.responses').add(1)
      this.#progress.noteSent(response)
      this.#transport.write(this.#variants.varied(response, `${this.#startMs}-${response.nonce}`))
    }
  }

  /** Without an error, the client or the network has ended the stream. */
  close(error?: StreamError): void {
    if (this.#cancellation.cancelled) return
    const { status } = this
    if (status) this.#parts.roster?.noteEnd(status, endingOf(error))
    else if (error?.status === 'UNAUTHENTICATED') this.#parts.roster?.noteAttempt(this.#tokenHash)
    this.#cancelRetry?.()
    this.#cancelReread?.()
    this.#cancelDeadline()
    this.#cancelTimer()
    this.#cancellation.cancel()
  }

  #begin(node: ClientNode | undefined): void {
    this.#node = node
    if (this.#tokenError) throw this.#tokenError
    if (!node) throw new StreamError('INVALID_ARGUMENT', 'the first request of a stream needs a node')
    const { metadata, ...texts } = node
    for (const text of [...Object.values(texts), ...Object.entries(metadata).flat()])
      this.#nodeBytes += bytesOfText(text)
    this.#log = this.#log.child({ proxy: node.id.slice(0, 256) })
    const client = {
      node,
      token: this.#transport.token,
      address: this.#transport.address,
      cancellation: this.#cancellation,
    }
    for (const source of this.#parts.sources) this.#feed ??= source(client)
    if (!this.#feed)
      throw new StreamError(
        'INVALID_ARGUMENT',
        'set node.id to the ID of a proxy that is registered with this agent',
      )
    if (this.#feed.token) this.#tokenHash = hashOf(this.#feed.token)
    this.#follow(this.#feed).catch((error: unknown) => this.fail(error))
  }

  async #follow({ configurations }: Feed): Promise<void> {
    await this.#admit()
    this.#checkLater()
    for await (const configuration of configurations) {
      this.#newest = configuration
      await this.#admit()
    }
  }

  #checkLater(): void {
    if (!this.#parts.callers || this.#cancellation.cancelled) return
    this.#cancelTimer = this.#parts.tools.clock.after(tokenCheckEveryMs, () => {
      this.#admit().then(
        () => this.#checkLater(),
        (error: unknown) => this.fail(error),
      )
    })
  }

  /** Sends the newest configuration if the token allows it. While its permissions are unknown, the client keeps what it has. */
  async #admit(): Promise<void> {
    const configuration = this.#newest
    const isAllowed = await this.#isAllowed(configuration)
    this.#progress.noteWithheld(!isAllowed && configuration !== this.#admitted)
    if (!isAllowed) return
    if (!configuration || configuration !== this.#newest || configuration === this.#admitted) return
    this.#admitted = configuration
    const refusal = configuration.refusal && `its token is refused: ${configuration.refusal}`
    this.#refused = continued(this.#refused, refusal, this.#parts.wallNowMs())
    this.#apply(configuration)
    this.#snapshot = this.#fallbacks.snapshot()
    this.flush()
    this.#rereadLater()
  }

  #rereadLater(): void {
    if (this.#fallbacks.files().length === 0) return this.#progress.noteMismatched([])
    if (this.#cancellation.cancelled) return
    this.#cancelReread ??= this.#parts.tools.clock.after(rereadEveryMs, () => {
      this.#reread().catch((error: unknown) => this.fail(error))
    })
  }

  async #reread(): Promise<void> {
    const mismatched = await mismatchedAmong(this.#fallbacks.files())
    this.#cancelReread = undefined
    this.#progress.noteMismatched(mismatched)
    this.#fallbacks.rereadFiles(mismatched)
    this.flush()
    this.#rereadLater()
  }

  #apply(configuration: Configuration): void {
    const problem = this.#build(configuration)
    if (this.#progress.noteProblem(problem))
      this.#log.error("cannot build a proxy's complete configuration", { error: problem ?? '' })
  }

  #build(configuration: Configuration): string | undefined {
    try {
      const resources = this.#replacedRoutes.addTo(configuration.resources(), configuration.isLoading)
      this.#variants.update(resources)
      return this.#fallbacks.update(resources, configuration.isLoading)
    } catch (error) {
      this.#fallbacks.closeAll()
      return (error as Error).message
    }
  }

  /** False if no server can resolve the token. Throws if the token is unknown or lacks the permission. */
  async #isAllowed(configuration: Configuration | undefined): Promise<boolean> {
    const { callers, denials, defaultToken } = this.#parts
    if (!callers) return true
    const ownToken = this.#feed?.token ?? this.#transport.token
    let caller
    try {
      caller = await callers.of(ownToken ?? defaultToken())
    } catch (error) {
      if (!isFailure(error, 'access.unknown-token')) return false
      denials?.note(unknownTokenDenial)
      throw new StreamError('UNAUTHENTICATED', `unauthenticated: ${(error as Error).message}`)
    }
    if (caller.isUnresolved) return false
    if (configuration?.permission) requirePermission(caller, configuration.permission, denials)
    // Anyone can use the anonymous or default token, so such a stream must first prove that it is a proxy.
    const isOwn = Boolean(ownToken) && caller.accessorId !== anonymousAccessorId
    if (isOwn || configuration?.permission || configuration?.isAuthorized) this.#assign(caller.accessorId)
    return !this.#cancellation.cancelled
  }

  #assign(accessorId: string): void {
    this.#isAssigned = true
    this.#transport.assign(accessorId)
  }

  #noteRejection(type: ResourceType, blame: RejectedResources): void {
    const message = ownText(blame.message.slice(0, messageLengthMax))
    const names = this.#fallbacks.noteRejected(type, blame.resources, message)
    if (type === 'secret') this.#variants.noteRejectedSecrets(blame.resources, message, this.#node?.version)
    if (this.#transport.dialect === 'delta' && ['listener', 'cluster', 'secret'].includes(type))
      this.#retryLater()
    if (names.length === 0) return
    this.#progress.noteRejection({ type, names, message })
    this.#parts.tools.metrics.meter('xds.server.rejections').add(1)
    this.#log.error('a proxy rejected its configuration', {
      type,
      resources: names.slice(0, 10).join(', '),
      error: message,
    })
  }

  #retryLater(): void {
    this.#cancelRetry ??= this.#parts.tools.clock.after(retryEveryMs, () => {
      this.#cancelRetry = undefined
      this.#fallbacks.retry()
      this.flush()
    })
  }

  /** Closes the stream, and sends the reason to the client. */
  fail(error: unknown): void {
    if (this.#cancellation.cancelled) return
    const { message } = error as Error
    const status = error instanceof TooManyNames ? 'RESOURCE_EXHAUSTED' : 'INTERNAL'
    const reason = error instanceof StreamError ? error : new StreamError(status, message)
    this.close(reason)
    this.#transport.end(reason)
  }
}

const hashOf = (token = ''): string => hash('sha256', token, 'base64')

function endingOf(error: StreamError | undefined): Ending {
  if (!error) return { cause: 'closed', reason: 'its stream has ended' }
  const { status, message } = error
  if (status === 'UNAUTHENTICATED' || status === 'PERMISSION_DENIED')
    return {
      cause: 'refused',
      reason: `it keeps its last configuration, because its token is refused: ${message}`,
    }
  return {
    cause: status === 'ABORTED' ? 'deregistered' : 'failed',
    reason: `the agent closed its stream: ${message}`,
  }
}

function requirePermission(
  { authorizer, accessorId }: Caller,
  right: Permission,
  denials?: DenialRecorder,
): void {
  if (authorizer.allows(right.resource, right.access, right.name)) return
  const { denial, message } = refusalOf(accessorId, right)
  denials?.note(denial)
  throw new StreamError('PERMISSION_DENIED', message)
}
