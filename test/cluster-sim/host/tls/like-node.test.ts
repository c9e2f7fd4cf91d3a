/** Each handshake runs with `node:tls` on the loopback address and with the imitation, and both ends must see the same. */
import { X509Certificate, type KeyObject } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer, type AddressInfo } from 'node:net'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import { expect, test } from 'vitest'
import { newKeyPair } from '../../../../src/net/tls/keys.ts'
import * as real from '../../../../src/net/tls/sockets.ts'
import { createCertificate, type CertificateRequest } from '../../../../src/rpc/certificate.ts'
import { simulated } from '../sample-process.ts'
import { createSecureContext } from './context.ts'
import { Server } from './server.ts'
import { connect as connectTls } from './socket.ts'

type Tls = Pick<typeof real, 'connectTls' | 'createTlsContext' | 'createTlsServer'>

const imitation = {
  connectTls,
  createTlsContext: createSecureContext,
  createTlsServer: (...given: ConstructorParameters<typeof Server>) => new Server(...given),
} as unknown as Tls

interface Holder {
  readonly cert: string
  readonly key: string
  readonly privateKey: KeyObject
}

function issue(name: string, by?: Holder, changes: Partial<CertificateRequest> = {}): Holder {
  const { publicKey, privateKey } = newKeyPair(changes.isAuthority ? 'ed25519' : 'P-256')
  const cert = createCertificate({
    subject: { CN: name },
    publicKey,
    issuer: by
      ? { certificate: new X509Certificate(by.cert), key: by.privateKey }
      : { name: { CN: name }, key: privateKey },
    notBefore: new Date(0),
    notAfter: new Date('9999-01-01'),
    ...(!changes.isAuthority && { purposes: ['server', 'client'], dnsNames: [name] }),
    ...changes,
  })
  return { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(), privateKey }
}

const showing = (own: Holder, ...issuers: Holder[]): SecureContextOptions => ({
  key: own.key,
  cert: [own, ...issuers].map(({ cert }) => cert).join('\n'),
})

const [isAuthority, expired] = [{ isAuthority: true }, { notAfter: new Date(1_000) }]
const [root, otherRoot] = [issue('root', undefined, isAuthority), issue('other', undefined, isAuthority)]
const [middle, otherMiddle] = [issue('middle', root, isAuthority), issue('middle', otherRoot, isAuthority)]
const [server, caller] = [issue('server.test', root), issue('caller', root)]

/** What the caller sees, and then what the server sees. `ofServer` applies only through `SNICallback`. */
async function handshake(tls: Tls, ofCaller: SecureContextOptions, ofServer: SecureContextOptions) {
  const { promise: atServer, resolve } = Promise.withResolvers<string>()
  const describe = (socket: TLSSocket): string =>
    `${socket.getPeerX509Certificate()?.subject} ${socket.authorized || String(socket.authorizationError)}`
  const context = tls.createTlsContext({ ca: root.cert, ...ofServer })
  const options = { requestCert: true, rejectUnauthorized: false, ALPNProtocols: ['h2'], ca: otherRoot.cert }
  const gate = tls.createTlsServer(
    { ...options, SNICallback: (_, done) => done(null, context) },
    (socket) => {
      socket.once('data', (bytes) => resolve(`${describe(socket)} ${socket.alpnProtocol} ${String(bytes)}`))
      socket.on('error', () => {}).on('close', () => resolve('no data'))
    },
  )
  gate.on('tlsClientError', () => resolve('no data'))
  const listener = createServer((socket) => gate.emit('connection', socket))
  await once(listener.listen(0, '127.0.0.1'), 'listening')
  const socket = tls.connectTls({
    socket: connect((listener.address() as AddressInfo).port, '127.0.0.1'),
    secureContext: tls.createTlsContext({ ca: root.cert, ...ofCaller }),
    servername: 'server.test',
    ALPNProtocols: ['h2'],
  })
  const atCaller = once(socket, 'secureConnect').then(
    () => (socket.write('secret'), describe(socket)),
    ({ code }: NodeJS.ErrnoException) => code,
  )
  const seen = await Promise.all([atCaller, atServer])
  socket.destroy()
  listener.close()
  return seen
}

async function expectOnBoth(expected: string[], ...options: [SecureContextOptions, SecureContextOptions]) {
  expect(await handshake(real, ...options)).toEqual(expected)
  expect(await simulated(() => handshake(imitation, ...options))).toEqual(expected)
}

test.each([
  ['of the root', showing(caller), 'CN=caller true'],
  ['of an intermediate', showing(issue('c', middle), middle), 'CN=c true'],
  ['without its intermediate', showing(issue('c', middle)), 'CN=c UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
  ['of another root', showing(issue('c', otherRoot), otherRoot), 'CN=c SELF_SIGNED_CERT_IN_CHAIN'],
  [
    'of another intermediate',
    showing(issue('c', otherMiddle), otherMiddle),
    'CN=c UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  ],
  ['of itself', showing(issue('c')), 'CN=c DEPTH_ZERO_SELF_SIGNED_CERT'],
  [
    'with a wrong signature',
    showing(issue('c', { ...root, privateKey: otherRoot.privateKey })),
    'CN=c CERT_SIGNATURE_FAILURE',
  ],
  ['only for servers', showing(issue('c', root, { purposes: ['server'] })), 'CN=c INVALID_PURPOSE'],
  [
    'of the future',
    showing(issue('c', root, { notBefore: new Date('9000-01-01') })),
    'CN=c CERT_NOT_YET_VALID',
  ],
  ['that has expired', showing(issue('c', root, expired)), 'CN=c CERT_HAS_EXPIRED'],
  ['of itself that has expired', showing(issue('c', undefined, expired)), 'CN=c CERT_HAS_EXPIRED'],
  ['that is missing', {}, 'undefined UNABLE_TO_GET_ISSUER_CERT'],
])("a server sees a caller's certificate %s", (_, options, seen) =>
  expectOnBoth(['CN=server.test true', `${seen} h2 secret`], options, showing(server)),
)

test.each([
  ['an unknown issuer', issue('server.test', otherMiddle), 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
  ['another name', issue('other.test', root), 'ERR_TLS_CERT_ALTNAME_INVALID'],
  ['an expired certificate', issue('server.test', root, expired), 'CERT_HAS_EXPIRED'],
])('a caller refuses a server with %s', (_, holder, code) =>
  expectOnBoth([code, 'no data'], showing(caller), showing(holder)),
)

test('a trusted intermediate ends a chain', () =>
  expectOnBoth(
    ['CN=server.test true', 'CN=caller true h2 secret'],
    { ...showing(caller), ca: middle.cert },
    showing(issue('server.test', middle)),
  ))

test('a certificate needs its own key', () => {
  for (const tls of [real, imitation])
    expect(() => tls.createTlsContext({ cert: caller.cert, key: server.key })).toThrow('key values mismatch')
})
