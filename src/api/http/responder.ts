/** Converts HTTP requests to API requests, and replies to responses, for all versions of HTTP. */
import {
  defaultNamespace,
  namespaceHeader,
  splitNamespacePrefix,
  withNamespacePrefix,
} from '../../domain/namespace.ts'
import { peerAddress, isStreamedText, type ApiReply, type ApiRequest } from '../../ports/request.ts'
import {
  socketHeader,
  type ClassifiedHandler,
  type ClassifiedRequest,
  type RouteFacts,
} from '../../ports/route.ts'
import { holdRequest, parsedBytesOf, smallBodyBytesMax } from '../../system/held-requests.ts'
import type { Release } from '../../system/memory.ts'
import { RegistryError, failure, failures } from '../../base/failure.ts'
import { ownPart } from '../../base/own-text.ts'
import { isApiPath } from '../routing/classify.ts'
import { scopeOf } from '../routing/scope.ts'
import type { RouteIndex } from '../routing/route-index.ts'
import type { Audit } from './audit.ts'
import { takeToken } from './caller-token.ts'
import type { Exchange } from './exchange.ts'
import { guard, type Guard, type HttpRules } from './http-rules.ts'
import { BodyReader, incomingFile, repliedTo, type BodyLimits } from './request-body.ts'
import { cleanPath, isUnprintable, refuseLostName } from './request-path.ts'
import { emptyReply, errorReply, movedReply } from '../replies.ts'
import { holdUnread, sendReply } from './send-reply.ts'
import { tokenHeader } from '../rights.ts'
import { isOfPage, uiReply, type UiFiles } from './ui-files.ts'

export interface ListenerParts {
  /** Handles everything under `/v1/`. */
  readonly handler: ClassifiedHandler
  readonly routes: RouteIndex
  readonly ui?: UiFiles
  readonly audit?: Audit | undefined
}

interface ResponderSettings extends BodyLimits {
  readonly rules: HttpRules
  readonly stalledMs: number
  /** Clients come through a Unix domain socket. */
  readonly isFile: boolean
}

interface RequestContext {
  readonly exchange: Exchange
  /** From the prefix `/ns/NAME`. The path is without it, so that all guards match as usual. */
  readonly named: string | undefined
  readonly path: string
  /** Undefined for the web UI. */
  readonly route: RouteFacts | undefined
  readonly query: string
  /** Writes the audit log. */
  record?: ReturnType<Audit>
  /** Releases the memory reserved for a large response. */
  release?: Release | undefined
}

type Batch = { readonly asked: RequestContext; readonly reply: ApiReply }[]

export class Responder {
  isStopping = false
  readonly stalledMs: number
  readonly #parts: ListenerParts
  readonly #bodies: BodyReader
  readonly #rules: HttpRules
  readonly #guard: Guard | undefined
  /** Sent with every response; undefined if there are none. Headers of the handler take precedence. */
  readonly #headers: ApiReply['headers'] | undefined
  readonly #isFile: boolean
  /**
   * The responses that wait for the end of this turn of the event loop. They are sent together, so that their clients
   * wake up once. This saves a third of the time per response.
   */
  #batch: Batch | undefined

  constructor(parts: ListenerParts, settings: ResponderSettings) {
    const { rules } = settings
    this.#parts = parts
    this.stalledMs = settings.stalledMs
    this.#isFile = settings.isFile
    this.#bodies = new BodyReader(settings)
    this.#rules = rules
    this.#guard = guard(rules)
    this.#headers = Object.keys(rules.headers).length > 0 ? rules.headers : undefined
  }

  /** Uses callbacks, so that a plain read creates only one promise here. */
  answer(exchange: Exchange): void {
    const { method, target } = exchange
    const mark = target.indexOf('?')
    const { named, path } = splitNamespacePrefix(mark < 0 ? target : ownPart(target.slice(0, mark), target))
    const query = mark < 0 ? '' : target.slice(mark + 1)
    const route = isApiPath(path) ? this.#parts.routes.routeOf({ method, path }) : undefined
    const asked: RequestContext = { exchange, named, path, route, query }
    const batch = (this.#batch ??= this.#newBatch())
    if (this.#parts.audit) asked.record = this.#parts.audit(auditedOf(asked))
    const noRoom = hold(asked)
    const finish = (answer: ApiReply): void => {
      // If the client can still read this, the request was cancelled because the agent stops.
      const reply =
        this.isStopping && answer.status === failures['api.cancelled'].status
          ? stoppingReply
          : withinMemory(asked, answer)
      // The client of a stream may still disconnect. Only snapshots and long lists end, like any other response.
      if (reply.stream) exchange.kind = route?.isFile || isStreamedText(reply) ? 'read' : 'long'
      else exchange.settle()
      // A batch would keep all rejected requests of this turn in memory.
      if (batch === this.#batch && !noRoom) batch.push({ asked, reply })
      else this.#send(asked, reply)
    }
    const reply = noRoom ?? exchange.fault ?? this.#refusal(asked) ?? this.#reply(asked)
    if (reply instanceof Promise) void reply.then(finish)
    else finish(reply)
  }

  #newBatch(): Batch {
    const batch: Batch = []
    setImmediate(() => {
      this.#batch = undefined
      for (const { asked, reply } of batch) this.#send(asked, reply)
      // A blocking query of this turn keeps the batch, but must not keep the responses of others.
      batch.length = 0
    })
    return batch
  }

  #send({ exchange, query, record, release }: RequestContext, reply: ApiReply): void {
    const sending = sendReply(
      exchange,
      this.#headers ? { ...reply, headers: { ...this.#headers, ...reply.headers } } : reply,
      {
        query,
        stalledMs: this.stalledMs,
        defaultPolicy: this.#rules.defaultPolicy ?? 'allow',
        onStatus: record && ((status) => record(status, reply.headers[namespaceHeader])),
        release,
      },
    )
    if (sending) void sending.then(() => exchange.finish())
    else exchange.finish()
  }

  /** Rejections that do not depend on the endpoint. */
  #refusal({
    exchange: { method, caller },
    named,
    path,
    route,
    query,
  }: RequestContext): ApiReply | undefined {
    try {
      const clean = cleanPath(path)
      // The UI parses its own URLs, which contain names verbatim. It may be served at `/`, but `//v1/kv/a` is not one of its views.
      const inner = splitNamespacePrefix(clean).path
      const isPage =
        named === undefined && !isApiPath(inner) && isOfPage(this.#parts.ui, path, this.#rules.uiPath)
      if (!isPage && this.#rules.refuseUnprintable && isUnprintable(path, method))
        return { ...emptyReply, status: 400 }
      if (!isPage && clean !== path) {
        refuseLostName(this.#parts.routes, { method, path: path.replace(/^\/+ns\/+[^/]+/, '') }, inner)
        return movedReply(withNamespacePrefix(named, clean), query)
      }
      if (!this.#guard) return undefined
      // A disconnected client has no address any more, but its request may still take effect.
      const from = this.#isFile ? undefined : (caller.remoteAddress ?? '')
      return this.#guard({ method, path, route, from })
    } catch (error) {
      if (error instanceof RegistryError) return errorReply(error)
      throw error
    }
  }

  #reply(asked: RequestContext): ApiReply | Promise<ApiReply> {
    const { exchange, path, route, query } = asked
    if (!route) return uiReply(this.#parts.ui, path, this.#rules.uiPath)
    exchange.kind = route.isWrite
      ? 'write'
      : query.includes('=') && waitsForNews.test(query)
        ? 'long'
        : 'read'
    const blocker = exchange.begin()
    if (blocker instanceof Promise) return blocker.then(() => this.#handle(asked, route))
    return blocker ?? this.#handle(asked, route)
  }

  #handle(asked: RequestContext, route: RouteFacts): Promise<ApiReply> {
    if (!route.isWrite) return this.#parts.handler(requestOf(asked, route, emptyReply.body))
    return route.isFile ? this.#handleFile(asked, route) : this.#handleBody(asked, route)
  }

  async #handleBody(asked: RequestContext, route: RouteFacts): Promise<ApiReply> {
    const body = await this.#bodies.read(asked.exchange, route)
    if (!Buffer.isBuffer(body)) return body
    const noRoom = asked.exchange.headers['content-length']
      ? undefined
      : holdBody(asked.exchange, body.length)
    return noRoom ?? (await this.#parts.handler(requestOf(asked, route, body)))
  }

  async #handleFile(asked: RequestContext, route: RouteFacts): Promise<ApiReply> {
    const file = incomingFile(asked.exchange)
    const answer = await this.#parts.handler({ ...requestOf(asked, route, emptyReply.body), stream: file })
    const reply = repliedTo(file, answer)
    // The rest is read and discarded, so that the client receives the reason. An unfinished iterator would prevent that.
    asked.exchange.body.removeAllListeners('readable').resume()
    return reply
  }
}

/** Accounts for a long URL and long headers until the response has been sent. Returns an error reply if too many are in progress. */
function hold({ exchange, path, route, query }: RequestContext): ApiReply | undefined {
  const headBytes = path.length + parsedBytesOf(query.length) + exchange.headBytes
  if (!exchange.classify) return keep(exchange, holdRequest(headBytes))
  const isWatch = route?.isEndless === true || (!route?.isWrite && waitsForNews.test(query))
  exchange.classify(isWatch)
  return (
    keep(exchange, holdRequest(headBytes)) ??
    keep(exchange, holdRequest(0, exchange.extraBytes, isWatch ? 'requests' : 'streams')) ??
    holdBody(exchange, Number(exchange.headers['content-length'] ?? 0))
  )
}

/**
 * A small body usually counts only while it arrives, so that no heartbeat is rejected. But one HTTP/2 connection can deliver 10,000 of
 * them faster than they are committed, and together they would exceed the memory limit.
 */
function holdBody(exchange: Exchange, bytes: number): ApiReply | undefined {
  if (!exchange.isInBurst) return undefined
  return keep(exchange, holdRequest(0, Math.min(bytes, smallBodyBytesMax), 'streams'))
}

function keep(exchange: Exchange, held: ReturnType<typeof holdRequest>): ApiReply | undefined {
  if (held instanceof Error) {
    exchange.dropIfWaiting()
    return errorReply(held)
  }
  if (held) exchange.onClose(held)
  return undefined
}

/** Reserves memory before the reply waits for its batch or the compressor. Returns a rejection instead if there is no room. */
function withinMemory(asked: RequestContext, reply: ApiReply): ApiReply {
  const { exchange } = asked
  const held = holdUnread(exchange, reply.stream && isStreamedText(reply) ? reply.stream : reply.body)
  if (!(held instanceof Error)) {
    asked.release = held
    return reply
  }
  // The source of a stream may be another agent or thread.
  if (reply.stream) exchange.cancellation.cancel()
  return errorReply(held)
}

function requestOf(
  { exchange, named, path, query: sent }: RequestContext,
  route: RouteFacts,
  body: Buffer,
): ClassifiedRequest {
  const { method, caller, cancellation, hangUp } = exchange
  const { token, query } = takeToken(sent, exchange.headers)
  const headers = headersRead(exchange, route, token)
  return {
    method,
    namespace: defaultNamespace,
    namedNamespace: named,
    path,
    route,
    scope: scopeOf({ query, headers }),
    query,
    headers,
    body,
    cancellation,
    hangUp,
    caller,
  }
}

const waitsForNews = /(^|&)(index|hash)=/

/** The headers that handlers use. */
const readNames = new Set([
  'accept',
  'cache-control',
  'last-event-id',
  'x-consul-namespace',
  'x-consul-partition',
  'x-proconsul-observer',
])

function headersRead(
  { headers, caller }: Exchange,
  { wantsCallerAddress, wantsSocketAddress }: RouteFacts,
  token: string,
): ApiRequest['headers'] {
  const found: Record<string, string> = {}
  if (token !== '') found[tokenHeader] = token
  if (wantsCallerAddress) {
    found['x-forwarded-for'] = String(
      headers['x-forwarded-for'] ?? caller.remoteAddress?.replace(/^::ffff:/, '') ?? '',
    )
  }
  if (wantsSocketAddress) found[socketHeader] = peerAddress(caller.remoteAddress, { hasPort: false })
  for (const name in headers) if (readNames.has(name)) found[name] = String(headers[name])
  return found
}

function auditedOf({
  exchange: { method, headers, caller },
  path,
  query: sent,
}: RequestContext): Parameters<Audit>[0] {
  const { token, query } = takeToken(sent, headers)
  return { method, path, query, headers: { [tokenHeader]: token }, caller }
}

const stoppingReply = errorReply(failure('agent.stopping'))
