import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { connect, type Socket } from 'node:net'
import { Server } from '@grpc/grpc-js'
import { afterEach, expect, test } from 'vitest'
import { AgentLink, LinkService } from '../../src/agent/link/index.ts'
import { linkService } from '../../src/agent/link/service-definition.ts'
import { apiRequest } from '../../src/ports/request.ts'
import { openAgentPort } from '../../src/rpc/agent-port.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { plainText, type OutgoingCredentials } from '../../src/rpc/credentials.ts'
import { OutgoingStream, streamOptions } from '../../src/rpc/outgoing-stream.ts'
import { windowBytes } from '../../src/rpc/receive-window.ts'
import { eventually } from '../support/eventually.ts'
import { credentialsOf, TestRing } from './secured.ts'

const endings: (() => unknown)[] = []
afterEach(() => {
  lines.length = 0
  for (let end = endings.pop(); end; end = endings.pop()) end()
})

const lines: string[] = []
const log = { ...silentLogger, warn: (sentence: string) => void lines.push(sentence) }

async function open(
  host: string,
  limits: { most: number; handshakeMs: number },
  credentials = credentialsOf({}),
): Promise<void> {
  const grpc = new Server(streamOptions)
  new LinkService(async () => ({ status: 200, headers: {}, body: Buffer.from('ok') }), 'dc1').addTo(grpc)
  const close = await openAgentPort(
    {
      grpc,
      credentials,
      log,
      limits: { rpcConnectionsPerClient: limits.most, rpcHandshakeMs: limits.handshakeMs },
    },
    { host, port: 8300 },
  )
  endings.push(() => grpc.forceShutdown(), close)
}

function dial(host: string): Socket {
  const socket = connect(8300, host).resume()
  socket.on('error', () => {})
  endings.push(() => socket.destroy())
  return socket
}

async function ask(host: string): Promise<string> {
  const link = new AgentLink({ log: silentLogger, datacenter: 'dc1', credentials: plainText })
  endings.push(() => link.close())
  return (await link.request(`${host}:8300`, apiRequest('GET', '/v1/a'))).body.toString()
}

test('a client that connects and sends nothing is disconnected, and other agents are served', async () => {
  const host = '127.0.89.1'
  await open(host, { most: 10, handshakeMs: 500 })
  const silent = dial(host)
  const closed = once(silent, 'close')
  expect(await eventually('another agent is answered', () => ask(host))).toBe('ok')
  await closed
})

test('without a time limit for the handshake, a client may stay silent', async () => {
  const host = '127.0.89.4'
  await open(host, { most: 10, handshakeMs: 0 })
  const silent = dial(host)
  await once(silent, 'connect')
  expect(await eventually('another agent is answered', () => ask(host))).toBe('ok')
  expect(silent.closed).toBe(false)
})

test('a client that keeps reaching the limit is logged once', async () => {
  const host = '127.0.89.5'
  await open(host, { most: 1, handshakeMs: 60_000 })
  await once(dial(host), 'connect')
  for (let count = 0; count < 5; count++) await once(dial(host), 'close')
  expect(lines).toEqual([
    'refused a connection to the server port: it has reached limits.rpc_max_conns_per_client (1)',
  ])
})

test('the number of connections from one address is limited', async () => {
  const host = '127.0.89.2'
  await open(host, { most: 2, handshakeMs: 60_000 })
  const first = dial(host)
  await once(first, 'connect')
  expect(await eventually('there is room for a second', () => ask(host))).toBe('ok')
  await once(dial(host), 'close')
  first.destroy()
  expect(await eventually('there is room again', () => ask(host))).toBe('ok')
})

test('clients can send megabytes ahead, on a stream and on its connection', async () => {
  const host = '127.0.89.4'
  await open(host, { most: 10, handshakeMs: 60_000 })
  const session = connectHttp2(`http://${host}:8300`)
  endings.push(() => session.destroy())
  session.request({ ':method': 'POST', ':path': '/proconsul.agent.v1.Link/Exchange' }).on('error', () => {})
  await eventually(
    'the window of a stream is granted',
    () => session.remoteSettings.initialWindowSize === windowBytes,
  )
  await eventually('that of the connection too', () => session.state.remoteWindowSize === windowBytes)
})

test('a call whose server has lost its trust during the handshake never opens', async () => {
  const [host, lan] = ['127.0.89.6', new TestRing(1)]
  await open(host, { most: 10, handshakeMs: 60_000 }, credentialsOf({ id: 'server', lan }))
  const heard: string[] = []
  const credentials: OutgoingCredentials = {
    to: (target) => ({
      ...credentialsOf({ lan }).to({ ...target, id: 'server' }),
      follow({ end }) {
        end('distrusted')
        return () => void heard.push('forgotten')
      },
    }),
  }
  const place = { address: `${host}:8300`, datacenter: 'dc1', metadata: { datacenter: 'dc1' } }
  const target = { ...place, credentials, method: linkService.Exchange, openTimeoutMs: 30_000 }
  const reason = await new Promise(
    (onEnd) => new OutgoingStream(target, { onOpen: () => heard.push('open'), onMessage() {}, onEnd }),
  )
  expect([reason, heard]).toEqual(['distrusted', ['forgotten']])
})

test('the error for a port in use names the settings that change it', async () => {
  await open('127.0.89.3', { most: 2, handshakeMs: 60_000 })
  await expect(open('127.0.89.3', { most: 2, handshakeMs: 60_000 })).rejects.toThrow(
    'cannot listen on 127.0.89.3:8300 for other servers: it is in use, perhaps by another agent; see -server-port and -bind',
  )
})
