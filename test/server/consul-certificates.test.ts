import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { expect, test } from 'vitest'
import type { AgentConfig } from '../../src/config/config.ts'
import { consulIssuer } from '../../src/server/consul-certificates.ts'
import { certificateIssuer, createClientAuthority } from '../../src/agent/tls/client-authority.ts'
import type { Caller } from '../../src/ports/access.ts'
import type { Registry } from '../../src/ports/registry.ts'

const authority = await createClientAuthority()
const registry = {
  state: { metadata: () => authority, formatLevel: 4 },
  nowMs: Date.now,
} as unknown as Registry
/** Each token may write the node of the same name. */
const callerOf = async (token: string): Promise<Caller> =>
  ({ authorizer: { allows: (_: string, __: string, node: string) => node === token } }) as unknown as Caller
const rules = { ring: undefined, datacenter: 'dc1', domain: 'consul', verifiesServerHostname: () => false }
const parts = {
  registry,
  credentials: { settings: undefined },
  certificates: () => certificateIssuer({ registry, callerOf, ...rules }),
}
const issuerWith = (allowTls: boolean) =>
  consulIssuer(parts, { datacenter: 'dc1', tls: { autoEncrypt: { allowTls } } } as AgentConfig)

const names =
  'URI:spiffe://a.consul/agent/client/dc/dc1/id/web-1,DNS:web,DNS:server.dc1.consul,IP:2001:db8::4'
const line = `req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout /dev/null -subj /CN=a -addext subjectAltName=${names}`
const request = execFileSync('openssl', line.split(' '), { encoding: 'utf8', stdio: 'pipe' })

test('an agent of Consul gets the names in its request, except that of a server', async () => {
  const { certificate = '' } = (await issuerWith(true)?.issue(request, 'web-1')) ?? {}
  const issued = new X509Certificate(certificate)
  expect(issued.subjectAltName).toMatch(/^DNS:client.dc1.consul, DNS:localhost, DNS:web, IP/)
  expect(issued.checkIP('2001:db8::4')).toBeDefined()
})

test('it gets no certificate without a token for its node, or without allow_tls', async () => {
  for (const token of ['', 'web-2'])
    await expect(issuerWith(true)?.issue(request, token)).rejects.toThrow(/node:write/)
  expect(issuerWith(false)).toBeUndefined()
})
