/** Lets a server finish its requests before it closes. */

/** A server of `node:http`, `node:https`, `node:http2` or `node:net`, or one with the same methods. */
export interface ServerLike {
  address(): { readonly address: string; readonly port: number } | string | null
  close(done?: (error?: Error) => void): unknown
  closeIdleConnections?(): void
  closeAllConnections?(): void
  once?(event: 'listening' | 'error', run: (error?: Error) => void): unknown
  on?(event: 'connection', run: (socket: SocketLike) => void): unknown
  prependListener?(event: 'request', run: (request: unknown, response: ResponseLike) => void): unknown
  /** Asks clients to use other instances from now on. Default: `Connection: close` in every response. */
  sendClientsAway?(): void
}

interface SocketLike {
  readonly bytesRead: number
  destroy(): unknown
  once(event: 'close', run: () => void): unknown
}

interface ResponseLike {
  readonly headersSent: boolean
  setHeader(name: string, value: string): unknown
}

export async function listeningAddress(
  server: ServerLike,
): Promise<{ readonly address: string; readonly port: number }> {
  const current = server.address()
  if (current !== null && typeof current === 'object') return current
  if (typeof current === 'string') {
    throw new TypeError(`a service needs a port, but its server listens on ${current}`)
  }
  await new Promise<void>((resolve, reject) => {
    server.once?.('listening', () => resolve())
    server.once?.('error', reject)
  })
  return listeningAddress(server)
}

/** Both sides closing a connection simultaneously would lose a request, so the clients close it. */
export function sendClientsAway(server: ServerLike): void {
  if (server.sendClientsAway) return server.sendClientsAway()
  server.prependListener?.('request', (_, response) => {
    if (!response.headersSent) response.setHeader('Connection', 'close')
  })
}

/**
 * Browsers and clients open connections in advance. Node.js does not count these as idle, so a server that closes would wait for them.
 * The returned function closes the unused connections.
 */
export function watchUnused(server: ServerLike): () => void {
  const open = new Set<SocketLike>()
  if (!server.closeIdleConnections) return () => {}
  server.on?.('connection', (socket) => {
    open.add(socket)
    socket.once('close', () => open.delete(socket))
  })
  return () => {
    for (const socket of open) if (socket.bytesRead === 0) socket.destroy()
  }
}

/** Stops accepting connections, and resolves when the last request has completed, or after `finishMs`. */
export async function closeServer(
  server: ServerLike,
  finishMs: number,
  endUnused: () => void,
): Promise<void> {
  await new Promise<void>((resolve) => {
    const limit = setTimeout(() => {
      server.closeAllConnections?.()
      clearInterval(idle)
      resolve()
    }, finishMs)
    const endIdle = (): void => {
      server.closeIdleConnections?.()
      endUnused()
    }
    // Connections become idle again after each response.
    const idle = setInterval(endIdle, 50)
    // The callback gets an error if the server was already closed.
    server.close(() => {
      clearTimeout(limit)
      clearInterval(idle)
      resolve()
    })
    endIdle()
  })
}
