/**
 * This directory contains all uses of Node.js internals. Any release may change them, and Proconsul can run on a newer one than it was
 * tested with, so each agent checks them at start-up. `tls-server.ts` checks its own when a listener opens, and the callers of `libc.ts` have fallbacks.
 */
import { createServer } from 'node:http'
import { Socket } from 'node:net'
import { allowHalfOpen, parserOf, wrapCallback } from './http-server.ts'
import { canShareReads } from './shared-reads.ts'
import { handleOf, rawSocketOf } from './sockets.ts'

/** Warnings for the log; empty if this Node.js has everything. */
export function checkNodeInternals(): readonly string[] {
  return effectsOrFailure().map(
    (effect) =>
      `on Node.js ${process.version}, ${effect}; update Proconsul, or go back to an earlier Node.js`,
  )
}

/** The check must not stop an agent that could run. */
function effectsOrFailure(): readonly string[] {
  try {
    return effectsOfMissingParts()
  } catch (error) {
    return [`the check of its internals failed (${(error as Error).message})`]
  }
}

function effectsOfMissingParts(): readonly string[] {
  // This socket gets a handle, but no descriptor or address, because the lookup never completes.
  const socket = new Socket().connect({ host: 'unresolved.invalid', port: 1, lookup: () => {} })
  const handle = handleOf(socket)
  const effects: Readonly<Record<string, boolean>> = {
    'clients that are rejected in a TLS handshake may get no alert': Boolean(
      handle?.readStart && handle.readStop,
    ),
    'Envoy may lose log lines': Boolean(handle?.setBlocking),
    'the built-in proxy is slower': canShareReads(socket),
    'clients that close their sending side get no response': allowHalfOpen(createServer()),
    'request headers do not count towards the memory limit': hasParserCallbacks(),
    'the limits on TLS handshakes are inexact': hasRawSockets(),
  }
  socket.destroy()
  return Object.entries(effects).flatMap(([effect, isAvoided]) => (isAvoided ? [] : effect))
}

function hasParserCallbacks(): boolean {
  const socket = new Socket()
  createServer().emit('connection', socket)
  const parser = parserOf(socket)
  const names = ['kOnHeaders', 'kOnExecute'] as const
  const isComplete =
    parser?.socket === socket &&
    'incoming' in parser &&
    names.every((name) => wrapCallback(parser, name, (same) => same))
  socket.destroy()
  return isComplete
}

function hasRawSockets(): boolean {
  const raw = new Socket()
  const secure = new (process.getBuiltinModule('node:tls').TLSSocket)(raw)
  const isFound = rawSocketOf(secure) === raw
  secure.destroy()
  return isFound
}
