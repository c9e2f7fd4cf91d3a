/** Each case runs on real sockets of the loopback address and on simulated ones, and must see the same. */
import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Server, type ServerOpts, type Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { simulated } from '../sample-process.ts'

const host = '127.0.0.1'
const portOf = (bound: Server | UdpSocket): number => (bound.address() as AddressInfo).port
const codeOf = (error: unknown): string => String((error as NodeJS.ErrnoException).code)

async function listening(options: ServerOpts = {}): Promise<Server> {
  const server = createServer(options)
  await once(server.listen(0, host), 'listening')
  return server
}

async function pair(options?: ServerOpts): Promise<[client: Socket, accepted: Socket]> {
  const server = await listening(options)
  const client = connect({ host, port: portOf(server) })
  const [[accepted]] = await Promise.all([once(server, 'connection'), once(client, 'connect')])
  server.close()
  return [client, accepted as Socket]
}

/** Up to `close`. */
function eventsOf(socket: Socket): Promise<string[]> {
  const events: string[] = []
  for (const name of ['connect', 'end', 'finish']) socket.on(name, () => events.push(name))
  socket.on('data', (bytes) => events.push(`data ${String(bytes)}`))
  socket.on('error', (error) => events.push(codeOf(error)))
  return new Promise((resolve) => socket.on('close', () => resolve(events)))
}

async function boundUdp(): Promise<UdpSocket> {
  const socket = createSocket('udp4')
  await once(socket.bind(0, host), 'listening')
  return socket
}

const cases: Readonly<Record<string, readonly [expected: unknown, observe: () => Promise<unknown>]>> = {
  'a port without a listener refuses': [
    ['ECONNREFUSED'],
    async () => {
      const server = await listening()
      const port = portOf(server)
      await once(server.close(), 'close')
      return eventsOf(connect({ host, port }))
    },
  ],
  'a port has one listener': [
    'EADDRINUSE',
    async () => {
      const server = await listening()
      const [error] = await once(createServer().listen(portOf(server), host), 'error')
      server.close()
      return codeOf(error)
    },
  ],
  'the end of one side ends the other': [
    ['data bye', 'end', 'finish'],
    async () => {
      const [client, accepted] = await pair()
      accepted.resume().end('bye')
      return eventsOf(client)
    },
  ],
  'a side that is half open still answers': [
    ['finish', 'data ping pong', 'end'],
    async () => {
      const [client, accepted] = await pair({ allowHalfOpen: true })
      let question = ''
      accepted
        .on('data', (bytes) => (question += String(bytes)))
        .on('end', () => accepted.end(`${question} pong`))
      return eventsOf(client.end('ping'))
    },
  ],
  'a destroyed socket ends its connection in order': [
    ['end', 'finish'],
    async () => {
      const [client, accepted] = await pair()
      accepted.destroy()
      return eventsOf(client)
    },
  ],
  'a reset is an error': [
    ['ECONNRESET'],
    async () => {
      const [client, accepted] = await pair()
      accepted.resetAndDestroy()
      return eventsOf(client)
    },
  ],
  'what is written before the connection is open arrives': [
    'early',
    async () => {
      const server = await listening()
      connect({ host, port: portOf(server) })
        .end('early')
        .resume()
      const [accepted] = await once(server, 'connection')
      server.close()
      return text(accepted as Socket)
    },
  ],
  'a signal aborts a socket': [
    ['connect', 'ABORT_ERR'],
    async () => {
      const server = (await listening()).on('connection', (accepted) => accepted.resume())
      const abort = new AbortController()
      const client = connect({ host, port: portOf(server), signal: abort.signal })
      const events = eventsOf(client)
      client.on('connect', () => abort.abort())
      return events.finally(() => server.close())
    },
  ],
  'a timeout does not close a socket, and comes again after the next use': [
    false,
    async () => {
      const [client, accepted] = await pair()
      await once(client.setTimeout(2), 'timeout')
      client.write('again')
      await once(client, 'timeout')
      const { destroyed } = client
      for (const socket of [client, accepted]) socket.destroy()
      return destroyed
    },
  ],
  'a connected UDP socket learns that nobody listens': [
    'ECONNREFUSED',
    async () => {
      const [socket, closed] = [await boundUdp(), await boundUdp()]
      const port = portOf(closed)
      await once(closed.close(), 'close')
      socket.connect(port, host, () => socket.send(Buffer.from('anybody?')))
      const [error] = await once(socket, 'error')
      socket.close()
      return codeOf(error)
    },
  ],
  'a closed UDP socket throws': [
    ['ERR_SOCKET_DGRAM_NOT_RUNNING', 'ERR_SOCKET_DGRAM_NOT_RUNNING'],
    async () => {
      const socket = await boundUdp()
      const port = portOf(socket)
      socket.close()
      const uses = [() => socket.send(Buffer.from('late'), port, host), () => void socket.close()]
      return Promise.all(uses.map((use) => Promise.resolve().then(use).catch(codeOf)))
    },
  ],
}

test.each(Object.entries(cases))('%s', async (_, [expected, observe]) => {
  expect({ real: await observe(), simulated: await simulated(observe) }).toEqual({
    real: expected,
    simulated: expected,
  })
})
