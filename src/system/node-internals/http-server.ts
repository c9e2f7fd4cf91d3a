/** The HTTP/1.1 parser of a server's connection, and an undocumented option of the server. */
import type { Server } from 'node:http'
import type { Socket } from 'node:net'

export interface Parser {
  readonly socket: Socket
  /** The most recent request whose headers are complete. */
  readonly incoming: { readonly complete: boolean } | null
}

interface Callbacks {
  /** Receives the header fields of a head that has 32 or more of them, a part at a time. */
  readonly kOnHeaders: (this: Parser, fields: readonly string[], url: string) => void
  /** Runs after each read, with the number of bytes that were parsed. */
  readonly kOnExecute: (this: Parser, result: number | Error) => void
}

/** Defined once an HTTP server has taken the connection. Node.js reuses parsers, also for outgoing requests. */
export function parserOf(socket: Socket): Parser | undefined {
  return (socket as { readonly parser?: Parser | null }).parser ?? undefined
}

/** Replaces a callback of the parser. Returns false, and changes nothing, if it has none by that name. */
export function wrapCallback<Name extends keyof Callbacks>(
  parser: Parser,
  name: Name,
  wrap: (original: Callbacks[Name]) => Callbacks[Name],
): boolean {
  const slot = (Reflect.get(parser.constructor, name) as number | undefined) ?? -1
  const original = Reflect.get(parser, slot) as Callbacks[Name] | undefined
  return typeof original === 'function' && Reflect.set(parser, slot, wrap(original))
}

/** Lets a client that has closed its sending side still read the response. Returns whether Node.js knows the option. */
export function allowHalfOpen(server: Server): boolean {
  return 'httpAllowHalfOpen' in server && Reflect.set(server, 'httpAllowHalfOpen', true)
}
