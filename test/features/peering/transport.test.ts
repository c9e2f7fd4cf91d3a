/** TLS and HTTP/2 between a dialer and an acceptor, on loopback. */
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { createServer, type AddressInfo, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../src/base/cancellation.ts'
import { connect } from '../../../src/features/peering/link/connect.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { success } from '../../../src/features/peering/protocol/peer-error.ts'
import { acceptCall } from '../../../src/features/peering/transport/grpc.ts'
import type { CallTarget, IncomingCall } from '../../../src/features/peering/transport/transport.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { identityFor } from './identity.ts'

const host = `${await claimNet()}.1`
const [east, west] = [identityFor('east.test'), identityFor('west.test')]
const identities = new Map([
  ['east.test', east],
  ['west.test', west],
  ['alias.test', east],
])
const ofEast = { serverName: 'east.test', roots: [east.certificate], method: '/a/B' }

/** Without `onSocket`, it is an acceptor. */
async function peer(onSocket?: (socket: Socket) => void) {
  const calls: IncomingCall[] = []
  const [served, accepted] = [Promise.withResolvers<IncomingCall>(), Promise.withResolvers<Socket>()]
  const serve = (call: IncomingCall): void => {
    calls.push(call)
    served.resolve(call)
  }
  const sockets: Socket[] = []
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    sockets.push(socket.on('error', () => {}))
    accepted.resolve(socket)
    if (onSocket) onSocket(socket)
    else acceptCall(socket, { identityOf: (name) => identities.get(name), serve })
  })
  await once(server.listen(0, host), 'listening')
  onTestFinished(() => {
    server.close()
    for (const socket of sockets) socket.destroy()
  })
  const { port } = server.address() as AddressInfo
  const attempt = { address: `${host}:${port}`, clock: new ManualClock(), life: new Cancellation() }
  const dial = (target: Partial<CallTarget> = {}) => connect({ ...ofEast, ...target }, attempt)
  return { ...attempt, server, port, calls, dial, served: served.promise, accepted: accepted.promise }
}

const closed = (socket: Socket) =>
  new Promise((resolve) => (socket.closed ? resolve(0) : socket.once('close', resolve)))

test('the server name selects the certificate, and messages flow both ways', async () => {
  const { dial, served, clock, life } = await peer()
  const dialer = await dial({ serverName: 'west.test', roots: [east.certificate, west.certificate] })
  expect(clock.pending).toBe(0)
  life.cancel()
  const call = await served
  expect(call).toMatchObject({ serverName: 'west.test', method: '/a/B' })
  const acceptor = new Channel(call)
  dialer.send(Buffer.from('ping'))
  acceptor.send(Buffer.from('pong'))
  expect((await Promise.all([acceptor.receive(4), dialer.receive(4)])).join()).toBe('ping,pong')
})

test('the last messages arrive before the status, whose text may be anything, and the connection closes', async () => {
  const { dial, served, accepted } = await peer()
  const dialer = await dial()
  const call = await served
  new Channel(call).send(Buffer.alloc(200_000))
  call.close({ code: 7, text: '100% übel\n\uD800' })
  expect(await dialer.receive(200_000)).toHaveLength(200_000)
  await expect(dialer.receive(1)).rejects.toMatchObject({ kind: 'denied' })
  expect(dialer.call.status()).toEqual({ code: 7, text: '100% übel\n\uFFFD' })
  dialer.call.close(success)
  await closed(await accepted)
})

test("a dialer's close ends the acceptor's reading, after its last message", async () => {
  const { dial, served } = await peer()
  const dialer = await dial()
  const acceptor = new Channel(await served)
  dialer.send(Buffer.from('bye'))
  dialer.call.close(success)
  expect(String(await acceptor.receive(3))).toBe('bye')
  await expect(acceptor.receive(3)).rejects.toThrow('the connection was closed')
})

test('a dialer answers a ping although it reads nothing, until its connection is lost', async () => {
  const { dial, served, accepted } = await peer()
  await dial()
  const call = await served
  expect(await call.ping?.()).toBe(true)
  const socket = await accepted
  await closed(socket.destroy())
  expect(await call.ping?.()).toBe(false)
})

test('a lost connection ends both sides without a status', async () => {
  const { dial, served, accepted } = await peer()
  const channels = [await dial(), new Channel(await served)]
  const socket = await accepted
  socket.destroy()
  for (const channel of channels)
    await expect(channel.receive(1)).rejects.toThrow('the connection was closed')
})

test.each<[string, Partial<CallTarget>, string]>([
  ['another root', { roots: [west.certificate] }, 'certificate'],
  ['another key for the same name', { roots: [identityFor('east.test').certificate] }, 'certificate'],
  ['a certificate for another name', { serverName: 'alias.test' }, 'certificate'],
  ['an unknown name', { serverName: 'gone.test' }, 'unknown-peering'],
])('%s fails the handshake, and closes the connection', async (_, target, kind) => {
  const { dial, calls, accepted } = await peer()
  await expect(dial(target)).rejects.toMatchObject({ kind })
  await closed(await accepted)
  expect(calls).toEqual([])
})

test('a closed port, and a port without TLS, each have their cause', async () => {
  const { dial, server } = await peer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))
  await expect(dial()).rejects.toMatchObject({
    kind: 'unreachable',
    message: expect.stringContaining('TLS handshake'),
  })
  server.close()
  await expect(dial()).rejects.toMatchObject({ kind: 'closed-port' })
})

test.each(['after 5 s', 'with its link'])('an attempt at a silent server ends %s', async (when) => {
  const { dial, accepted, clock, life } = await peer((socket) => socket.resume())
  const dialing = dial()
  const socket = await accepted
  await once(socket, 'data')
  clock.advance(4_999)
  expect(clock.pending).toBe(1)
  if (when === 'after 5 s') clock.advance(1)
  else life.cancel()
  await expect(dialing).rejects.toMatchObject({ kind: 'unreachable', message: 'no answer within 5 s' })
  await closed(socket)
})

test('an acceptor refuses TLS 1.2', async () => {
  const { port } = await peer()
  const socket = connectTls({
    host,
    port,
    servername: 'east.test',
    ca: east.certificate,
    maxVersion: 'TLSv1.2',
  })
  await expect(once(socket, 'secureConnect')).rejects.toThrow(/version|disconnected/)
})

test('a connection has one call, with a small window until the caller is admitted', async () => {
  const { address, served, calls } = await peer()
  const session = connectHttp2(`https://${address}`, { servername: 'east.test', ca: east.certificate })
  onTestFinished(() => session.destroy())
  const request = () => session.request({ ':method': 'POST', ':path': '/a' }).on('error', () => {})
  const first = request()
  const [settings] = await once(session, 'remoteSettings')
  expect(settings).toMatchObject({ maxConcurrentStreams: 1, initialWindowSize: 65_535 })
  const call = await served
  call.admit()
  expect(await once(session, 'remoteSettings')).toMatchObject([{ initialWindowSize: 2 ** 20 }])
  first.resume().close()
  await new Promise((resolve) => request().resume().end().once('close', resolve))
  expect(calls).toHaveLength(1)
})
