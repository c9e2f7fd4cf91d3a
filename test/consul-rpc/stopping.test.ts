/** Connections of Consul agents that must not outlive the server, or the request for a snapshot. */
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { afterEach, expect, test } from 'vitest'
import { silentLogger } from '../../src/base/logger.ts'
import { encodeValues } from '../../src/formats/msgpack/value.ts'
import { ConsulPort } from '../../src/consul-rpc/index.ts'
import { kinds } from '../../src/consul-rpc/yamux/frames.ts'
import type { ApiHandler } from '../../src/ports/request.ts'
import { credentialsOf } from '../rpc/secured.ts'
import { Caller } from './caller.ts'
import { methods } from './all-methods.ts'

const host = '127.0.91.4'
const sockets: Socket[] = []
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
})

/** Both ends of a connection. */
async function connection(): Promise<{ readonly agent: Socket; readonly server: Socket }> {
  const listener = createServer({ pauseOnConnect: true }).listen(0, host)
  await once(listener, 'listening')
  const agent = connect((listener.address() as AddressInfo).port, host)
  const [server] = (await once(listener, 'connection')) as [Socket]
  listener.close()
  sockets.push(agent, server)
  return { agent, server }
}

function portWith(handler: ApiHandler, refusal = async (): Promise<string | undefined> => undefined) {
  const credentials = credentialsOf({})
  const rule = (): undefined => undefined
  return new ConsulPort({
    methods,
    handler,
    refusal,
    rule,
    credentials,
    log: silentLogger,
    handshakeMs: 60_000,
  })
}

const text = (body: string) => ({
  status: 200,
  headers: { 'Content-Type': 'application/json' },
  body: Buffer.from(body),
})

test('an agent that connects while the server stops is disconnected', async () => {
  const admission = Promise.withResolvers<undefined>()
  const port = portWith(
    async () => text('true'),
    () => admission.promise,
  )
  const { server } = await connection()
  port.take(server, Buffer.of(4))
  await port.drain(0)
  admission.resolve(undefined)
  await once(server, 'close')
})

test('an agent that receives nothing does not keep a stopping server running', async () => {
  const port = portWith(async () => text(JSON.stringify('x'.repeat(50_000_000))))
  const { agent, server } = await connection()
  const caller = new Caller(agent)
  server.once('data', (start: Buffer) => {
    server.pause()
    port.take(server, start)
  })
  server.resume()
  const stream = caller.openStream()
  caller.send(kinds.window, 0, stream, 100_000_000)
  caller.data(stream, encodeValues({ ServiceMethod: 'Status.Leader', Seq: 1 }, {}))
  await caller.until(() => caller.bytesOf(stream).length > 0 || undefined)
  agent.pause()
  await port.drain(0)
  await once(server, 'close')
})

test('an agent learns why its archive is refused, however long that is', async () => {
  const body = Buffer.from('Permission denied')
  const port = portWith(async () => ({ status: 403, headers: {}, body }))
  const { agent, server } = await connection()
  port.take(server, Buffer.of(5))
  // Agents read the answer when they have sent everything.
  const sent = new Promise<void>((resolve) => {
    agent.write(encodeValues({ Op: 1, Token: 'x' }))
    agent.end(Buffer.alloc(30_000_000), resolve)
  })
  await sent
  const received: Buffer[] = []
  for await (const chunk of agent) received.push(chunk as Buffer)
  expect(Buffer.concat(received).toString()).toContain('Permission denied')
})
