import { generateKeyPairSync, X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import { certificateIssuer, createClientAuthority, proofOf } from '../../../src/agent/tls/client-authority.ts'
import type { Caller } from '../../../src/ports/access.ts'
import type { Registry } from '../../../src/ports/registry.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { TestRing } from '../../rpc/secured.ts'

const nowMs = Date.UTC(2030, 0, 1)
const authority = await createClientAuthority()
const publicKey = generateKeyPairSync('ed25519').publicKey.export({ type: 'spki', format: 'pem' }).toString()

interface Rules {
  readonly ring?: TestRing
  /** The node that the token of the client may write; undefined: access control is off. */
  readonly mayWrite?: string
  readonly https?: unknown
}

/** The text of the answer to client `web-1`. */
async function ask(proof: string, rules: Rules): Promise<string> {
  const { ring, mayWrite, https } = rules
  const registry = {
    state: { metadata: () => authority },
    nowMs: () => nowMs,
  } as unknown as Registry
  const allows = (resource: string, access: string, name: string): boolean =>
    `${resource} ${access} ${name}` === `node write ${mayWrite}`
  const caller = mayWrite === undefined ? undefined : ({ authorizer: { allows } } as unknown as Caller)
  const place = { datacenter: 'dc1', domain: 'consul' }
  const issue = certificateIssuer({ registry, ring, ...place, callerOf: async () => caller })
  const { body } = await issue(apiRequest('PUT', '/', { node: 'web-1', publicKey, proof, https }))
  return body.toString()
}

test('a client gets a certificate with which it can be no server', async () => {
  const certificate = new X509Certificate(await ask('', {}))
  expect(certificate.verify(new X509Certificate(authority).publicKey)).toBe(true)
  expect(certificate.subject).toBe('CN=web-1')
  expect(certificate.subjectAltName).toBe('DNS:client.dc1.consul')
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2'])
  expect(certificate.validToDate.getTime()).toBe(nowMs + 72 * 3_600_000)
})

test('with a gossip key, only agents that have it receive a certificate', async () => {
  const ring = new TestRing(1, 2)
  expect(await ask(proofOf(new TestRing(2), publicKey), { ring })).toContain('BEGIN CERTIFICATE')
  for (const proof of ['', proofOf(new TestRing(3), publicKey), proofOf(ring, 'another key')])
    expect(await ask(proof, { ring })).toBe('Permission denied: this agent does not have our gossip key')
})

test('with access control, the token of the client must be for its node', async () => {
  expect(await ask('', { mayWrite: 'web-1' })).toContain('BEGIN CERTIFICATE')
  expect(await ask('', { mayWrite: 'web-2' })).toMatch(/^Permission denied: .*'node:write' on "web-1"$/)
})

const namesFor = async (https: unknown, rules: Rules = {}): Promise<string | undefined> =>
  new X509Certificate(await ask('', { ...rules, https })).subjectAltName
const usual = 'DNS:client.dc1.consul, DNS:localhost, IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1'

test('for HTTPS, the certificate has the names of the host itself and those that the client asks for', async () => {
  const dnsNames = ['web-1.example.com', '*.web.example.com', 'server.example.com', 'consul.service.consul']
  const https = { dnsNames, ipAddresses: ['198.51.100.4', '2001:db8::4', '::ffff:198.51.100.5'] }
  const certificate = new X509Certificate(await ask('', { https }))
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2', '1.3.6.1.5.5.7.3.1'])
  for (const name of ['localhost', ...dnsNames]) expect(certificate.subjectAltName).toContain(`DNS:${name},`)
  for (const ip of ['127.0.0.1', '::1', ...https.ipAddresses]) expect(certificate.checkIP(ip)).toBe(ip)
})

test('a client never gets the name of a server', async () => {
  const dnsNames = [
    'server.dc1.consul',
    'SERVER.DC1.Consul',
    'server.dc1.consul.',
    'server.dc2.consul',
    '*.dc1.consul',
    's*.dc1.consul',
    '*.*.consul',
    'one.server.dc1.consul',
    '*.server.dc1.consul',
    'server.dc1.consul\0.example.com',
    'server.dc1.consul\n',
    'a, DNS:server.dc1.consul',
    ['server.dc1.consul'],
  ]
  expect(await namesFor({ dnsNames, ipAddresses: ['server.dc1.consul', 'fe80::1%eth0', 7] })).toBe(usual)
  expect(await namesFor({ dnsNames: 'server.dc1.consul' })).toBe(usual)
})

test('the number of names is limited', async () => {
  const dnsNames = Array.from({ length: 1_000 }, (_, number) => `web-${number}`)
  expect((await namesFor({ dnsNames }))?.match(/DNS:web/g)).toHaveLength(200)
})
