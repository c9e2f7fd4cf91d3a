/** Web servers on loopback that end with the test. */
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http'
import type { AddressInfo, Server, Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'

export const [hostA, hostB] = ['127.0.14.21', '127.0.14.22']

export interface Heard {
  readonly line: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** Resolves with `HOST:PORT`, and the connections so far. */
export async function listening(server: Server, host = hostA) {
  const sockets: Socket[] = []
  server.on('connection', (socket) => sockets.push(socket.on('error', () => {})))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    server.close()
  })
  await once(server.listen(0, host), 'listening')
  return { address: `${host}:${(server.address() as AddressInfo).port}`, sockets }
}

type Answer = (response: ServerResponse, heard: Heard) => unknown

export async function aServer(answer: Answer = (response) => response.end('{}'), host = hostA) {
  const heard: Heard[] = []
  const server = createServer(async (request, response) => {
    const { method, url, headers } = request
    const each = { line: `${method} ${url}`, headers, body: await text(request) }
    heard.push(each)
    answer(response, each)
  })
  const { address, sockets } = await listening(server, host)
  return { url: `http://${address}`, heard, sockets }
}

export const redirecting = (status: number, location: string) =>
  aServer((response) => response.writeHead(status, { location }).end())
