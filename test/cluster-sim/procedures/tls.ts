/** Clusters that are secured by hand, by docs/encryption.md. */
import { expect } from 'vitest'
import { newKeyPair } from '../../../src/net/tls/keys.ts'
import { createCertificate } from '../../../src/rpc/certificate.ts'
import type { Agent, Procedure } from './site.ts'

const gossipKey = (byte: number): string => Buffer.alloc(32, byte).toString('base64')
const [notBefore, notAfter] = [new Date('2027-01-01'), new Date('2028-01-01')]

/** Returns a function that gives an agent a certificate of a new authority, and returns its settings. */
function newAuthority(name: string): (agent: Agent, dnsName: string) => object {
  const own = newKeyPair()
  const issuer = { name: { CN: name }, key: own.privateKey }
  const common = { issuer, notBefore, notAfter }
  const root = createCertificate({
    ...common,
    subject: issuer.name,
    publicKey: own.publicKey,
    isAuthority: true,
  })
  return ({ machine: { disk } }, dnsName) => {
    const { publicKey, privateKey } = newKeyPair()
    const use = { purposes: ['server', 'client'], dnsNames: [dnsName] } as const
    disk.write('/etc/ca.pem', root)
    disk.write('/etc/cert.pem', createCertificate({ ...common, ...use, subject: { CN: dnsName }, publicKey }))
    disk.write('/etc/key.pem', privateKey.export({ type: 'pkcs8', format: 'pem' }))
    const files = { ca_file: '/etc/ca.pem', cert_file: '/etc/cert.pem', key_file: '/etc/key.pem' }
    const rules = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true }
    return { tls: { internal_rpc: { ...files, ...rules } } }
  }
}

export const securedByHand: Readonly<Record<string, Procedure>> = {
  async 'a gossip key keeps a stranger out, and is replaced without a restart'(site) {
    const [server] = await site.threeServers({ encrypt: gossipKey(1) })
    const app = site.client('app', 9, [1]).start({ encrypt: gossipKey(1) })
    const stranger = site.client('stranger', 10, [1]).start({ encrypt: gossipKey(2) })
    await app.write('first')
    for (const [method, byte] of [
      ['POST', 3],
      ['PUT', 3],
      ['DELETE', 1],
    ] as const) {
      const body = JSON.stringify({ Key: gossipKey(byte) })
      const reply = await server.ask(method, 'operator/keyring', body)
      expect(reply.status, String(reply.body)).toBe(200)
      await site.world.sleep(10_000)
    }
    await app.write('second')
    await server.hasMembers('app s1 s2 s3')
    await stranger.hasMembers('stranger')
  },

  async 'certificates keep a stranger out, and stop working when they expire'(site) {
    const [certify, forge] = [newAuthority('ours'), newAuthority('theirs')]
    const server = site.single('s1', 1)
    const [app, stranger] = [site.client('app', 9, [1]), site.client('stranger', 10, [1])]
    server.start(certify(server, 'server.dc1.consul'))
    await app.start(certify(app, 'client.dc1.consul')).write('kept')

    stranger.start(forge(stranger, 'client.dc1.consul'))
    await stranger.logs('no TLS connection to a server: its certificate was issued by an unknown CA')
    await stranger.stop()
    stranger.copyFrom(app, '/etc/ca.pem').start()
    await server.logs('refused a connection to the server port: its certificate was issued by an unknown CA')
    expect((await stranger.ask('GET', 'kv/key')).status).toBeGreaterThanOrEqual(500)

    await app.stop()
    app.machine.clockOffsetMs = notAfter.getTime() - Date.now()
    await app.start().logs('no TLS connection to a server: its certificate or a CA certificate has expired')
  },
}
