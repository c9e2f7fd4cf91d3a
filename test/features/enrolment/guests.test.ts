/** Who gets through the gate of a secured server, with real TLS. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { silentLogger } from '../../../src/base/logger.ts'
import { newKeyPair } from '../../../src/net/tls/keys.ts'
import { connectTls } from '../../../src/net/tls/sockets.ts'
import { newClusterKey } from '../../../src/features/enrolment/cluster-key.ts'
import { Guests } from '../../../src/features/enrolment/server/guests.ts'
import { ServerKeys } from '../../../src/features/enrolment/server/server-keys.ts'
import type { TlsSettings } from '../../../src/ports/tls.ts'
import { clientAuthorityName, fingerprintOf } from '../../../src/rpc/agent-name.ts'
import { createCertificate } from '../../../src/rpc/certificate.ts'
import { Credentials } from '../../../src/rpc/credentials.ts'
import { endlessValidity } from '../../../src/rpc/derived-authority.ts'
import { TlsGate } from '../../../src/rpc/tls-gate.ts'
import { contextOptions } from '../../../src/rpc/tls-options.ts'
import { newHost, place, World } from './world.ts'

const [old, next] = [newClusterKey(), newClusterKey()]
const keysOf = (...texts: string[]): ServerKeys => new ServerKeys(place, { needed: [], replaced: [] }, texts)

const credentialsOf = (keys: ServerKeys): Credentials =>
  new Credentials({
    ...place,
    tls: keys,
    guests: new Guests(keys),
    identities: { lan: undefined, wan: undefined },
    encrypts: { incoming: true, outgoing: true },
  })

/** The gate sends each admitted connection's bytes back. */
async function openGate(keys: ServerKeys): Promise<(tls: TlsSettings) => Socket> {
  const credentials = credentialsOf(keys)
  const gate = new TlsGate({
    credentials,
    log: silentLogger,
    handshakeMs: 60_000,
    handshakes: { finish: (_, admit) => admit() },
    admit: (socket) => socket.pipe(socket),
  })
  onTestFinished(gate.start())
  const server = createServer((socket) =>
    socket.once('data', (start: Buffer) => gate.take(socket.pause(), start)),
  )
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return (tls) => {
    const socket = connectTls({
      ...contextOptions(tls),
      socket: connect((server.address() as AddressInfo).port, '127.0.0.1'),
      servername: 'server.dc1.consul',
      ALPNProtocols: ['h2'],
      rejectUnauthorized: false,
    })
    onTestFinished(() => void socket.destroy())
    return socket.on('error', () => {})
  }
}

const isAdmitted = (socket: Socket): Promise<boolean> =>
  new Promise((resolve) => {
    if (socket.destroyed) return resolve(false)
    socket.once('data', () => resolve(true)).once('close', () => resolve(false))
    socket.write('ping')
  })

test('dropping a key closes the connections that rely on it, and no others', async () => {
  const keys = keysOf(next, old)
  const call = await openGate(keys)
  const sockets = [old, next, newClusterKey()].map((key) => call(keysOf(key).current))
  expect(await Promise.all(sockets.map(isAdmitted))).toEqual([true, true, false])
  keys.read([next])()
  expect(await Promise.all(sockets.map(isAdmitted))).toEqual([false, true, false])
})

test('dropping a key ends the calls to servers that have shown only that key, also during their handshake', () => {
  const keys = keysOf(next, old)
  const credentials = credentialsOf(keys)
  const ended: string[] = []
  const dial = (name: string, key: string): (() => unknown) => {
    const { follow } = credentials.to({ address: '127.0.0.1:8300', datacenter: 'dc1' })
    const certificate = new X509Certificate(keysOf(key).current.certificate as string).raw
    return () => follow?.({ certificate, end: () => ended.push(name) })
  }
  dial('old', old)()
  dial('next', next)()
  const finishHandshake = dial('late', old)
  keys.read([next])()
  finishHandshake()
  expect(ended).toEqual(['old', 'late'])
})

test('a key that is dropped during the handshake opens no connection', async () => {
  const keys = keysOf(next, old)
  const socket = (await openGate(keys))(keysOf(old).current)
  // The server has chosen whom to trust, but has not yet read the caller's certificate.
  socket.once('secureConnect', keys.read([next]))
  expect(await isAdmitted(socket)).toBe(false)
})

test.each([
  ['web', clientAuthorityName, true],
  ['s1', clientAuthorityName, false],
  ['web', 'Proconsul cluster key', false],
])("with a host's key, a certificate for %s from %s is accepted: %s", async (name, issuer, isAccepted) => {
  const world = await World.found()
  const { publicKey, privateKey } = newKeyPair()
  await world.ask({ ...newHost('web'), key: fingerprintOf(publicKey) }, await world.invite())
  const guests = Object.assign(new Guests(world.keys), { ledger: world.ledger })
  const pem = createCertificate({
    subject: { CN: name },
    publicKey,
    issuer: { name: { CN: issuer }, key: privateKey },
    ...endlessValidity,
  })
  const refusal = guests.checkOf(new X509Certificate(pem), false)
  expect(refusal() === undefined).toBe(isAccepted)
  await world.call('removeHost', 'web')
  expect(refusal()).toBeDefined()
})
