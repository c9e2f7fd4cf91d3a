/** Withholds the events of a connection's HTTP parser from Node.js, and delivers them later if it needs them after all. */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { parserOf, wrapCallback, type Callbacks, type HeadEvent, type Parser } from './http-server.ts'

/** Of an HTTP/1.1 request that keeps its connection open. */
export interface RequestHead {
  readonly method: string
  readonly target: string
  /** Name, value, name, value, … */
  readonly fields: readonly string[]
}

/** Each `take` returns true to withhold its event. */
export interface Interceptor {
  /** Gets undefined for a head that cannot be withheld. */
  takeHead(head: RequestHead | undefined): boolean
  takeBody(bytes: Buffer): boolean
  takeEnd(): boolean
  /** The parser has consumed one read. Runs before Node.js learns of that, or of an error in it. */
  afterRead(): void
}

type Originals = { -readonly [Name in keyof Callbacks]?: Callbacks[Name] }

/** By their numbers in llhttp. The gap is HEAD, whose response has no body. */
const methods: readonly (string | undefined)[] = ['DELETE', 'GET', undefined, 'POST', 'PUT']
const interceptors = new WeakMap<Socket, Interceptor>()
const originals = new WeakMap<Parser, Originals>()

/** Whether the parser reads directly from the socket's handle. Otherwise `afterRead` never runs. */
export const isReadNatively = (socket: Socket): boolean =>
  Reflect.get(parserOf(socket) ?? {}, '_consumed') === true

/** Whether Node.js has a response on this connection that it has not sent completely. */
export const isResponding = (socket: Socket): boolean =>
  Boolean((socket as { readonly _httpMessage?: unknown })._httpMessage)

/** Call this after the HTTP server has taken the connection. */
export function intercept(socket: Socket, interceptor: Interceptor): void {
  const parser = parserOf(socket)
  if (!parser) return
  interceptors.set(socket, interceptor)
  if (!originals.has(parser)) originals.set(parser, hook(parser))
  wrapCallback(
    parser,
    'kOnExecute',
    (original) =>
      function (result) {
        interceptor.afterRead()
        original.call(this, result)
      },
  )
}

/** These callbacks stay when Node.js reuses the parser for another connection, which may be an outgoing one. */
function hook(parser: Parser): Originals {
  const kept: Originals = {}
  wrapCallback(parser, 'kOnHeadersComplete', (original) => {
    kept.kOnHeadersComplete = original
    return (...event) =>
      interceptors.get(parser.socket)?.takeHead(headOf(event)) ? 0 : original.apply(parser, event)
  })
  wrapCallback(parser, 'kOnBody', (original) => {
    kept.kOnBody = original
    return (bytes) => {
      if (!interceptors.get(parser.socket)?.takeBody(bytes)) original.call(parser, bytes)
    }
  })
  wrapCallback(parser, 'kOnMessageComplete', (original) => {
    kept.kOnMessageComplete = original
    return () => {
      if (!interceptors.get(parser.socket)?.takeEnd()) original.call(parser)
    }
  })
  return kept
}

function headOf([major, minor, fields, number, target, , , isUpgrade, isKeepAlive]: HeadEvent):
  | RequestHead
  | undefined {
  const method = methods[number]
  const isPersistent = major === 1 && minor === 1 && isKeepAlive && !isUpgrade
  return isPersistent && method && fields && target ? { method, target, fields } : undefined
}

/** Delivers withheld events. The server emits `request` during this call, unless the connection has closed. */
export function replay(
  socket: Socket,
  { method, target, fields }: RequestHead,
  body: Buffer,
  isComplete: boolean,
): void {
  const parser = parserOf(socket)
  const node = parser && originals.get(parser)
  if (!node || socket.destroyed) return
  // The parser may have collected a part of the next request. Node.js would take that for trailers of this one.
  const nextFields: unknown = Reflect.get(parser, '_headers')
  Reflect.set(parser, '_headers', [])
  node.kOnHeadersComplete?.call(
    parser,
    1,
    1,
    fields,
    methods.indexOf(method),
    target,
    undefined,
    undefined,
    false,
    true,
  )
  if (body.length > 0) node.kOnBody?.call(parser, body)
  if (isComplete) node.kOnMessageComplete?.call(parser)
  Reflect.set(parser, '_headers', nextFields)
}

/** Ends a response whose bytes the socket has already. It adds none, and finishes when those are sent. */
export function endAsWritten(response: ServerResponse): void {
  Object.assign(response, { _header: 'written', _headerSent: true }).end()
}
