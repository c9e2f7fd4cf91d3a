/** The SDK with an agent that requires certificates and tokens. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { Client, type ClientSettings } from '../../sdk/src/index.ts'
import { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { OpensslAuthority } from '../support/openssl.ts'
import { claimNet } from '../support/loopback-net.ts'

const net = await claimNet()
const host = `${net}.1`
const folder = mkdtempSync(join(tmpdir(), 'proconsul-sdk-access-'))
const authority = new OpensslAuthority(join(folder, 'authority'))
const server = authority.issue('server', { names: `DNS:server.dc1.consul,IP:${host}` })
const own = authority.issue('cart', { uses: 'clientAuth' })
const management = '11111111-1111-4111-8111-111111111111'
const file = join(folder, 'agent.json')
const agent = new AgentProcess(host, 'secure', ['-dev', `-config-file=${file}`])
const address = `https://${host}:8501`

beforeAll(async () => {
  const files = { ca_file: authority.file, cert_file: server.cert, key_file: server.key }
  const settings = {
    ports: { https: 8501 },
    tls: { https: { ...files, verify_incoming: true } },
    acl: { enabled: true, default_policy: 'deny', tokens: { initial_management: management } },
  }
  writeFileSync(file, JSON.stringify(settings))
  await agent.start()
  await eventually('tokens work', () => connect({ token: management }).acl.ownToken())
})
afterAll(async () => {
  await agent.kill()
  rmSync(folder, { recursive: true })
})

const tls = {
  ca: authority.pem,
  cert: readFileSync(own.cert),
  key: readFileSync(own.key),
}
const connect = (settings: ClientSettings): Client => new Client({ address, tls, ...settings })

test('a service needs no more than the token for its own name', async () => {
  const admin = connect({ token: management })
  const cart = { ServiceIdentities: [{ ServiceName: 'cart' }] }
  const { SecretID: token } = await admin.acl.createToken(cart)
  const problems: Error[] = []
  const client = connect({ token, onProblem: (error) => problems.push(error) })
  const web = createServer((_, response) => void response.end('ok')).listen(0, host)
  onTestFinished(() => void web.close())
  const registration = await client.register({ name: 'cart', server: web, drainMs: 0 })
  await eventually('it is found', async () => (await client.findService('cart')).length === 1)
  await registration.close()
  expect(problems).toEqual([])

  const refused = client.register({ name: 'orders', port: 7000 })
  await expect(refused).rejects.toMatchObject({ status: 403, code: 'access.denied' })
  await expect(client.watchKey('secrets/a').next()).rejects.toMatchObject({ status: 403 })
})

test("the variables of Consul's tools say how to connect", async () => {
  const tokenFile = join(folder, 'token')
  writeFileSync(tokenFile, `${management}\n`)
  const variables = {
    CONSUL_HTTP_ADDR: address.replace('https://', ''),
    CONSUL_HTTP_SSL: 'true',
    CONSUL_CACERT: authority.file,
    CONSUL_CLIENT_CERT: own.cert,
    CONSUL_CLIENT_KEY: own.key,
    CONSUL_HTTP_TOKEN_FILE: tokenFile,
  }
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  expect((await new Client().acl.ownToken()).SecretID).toBe(management)
  vi.stubEnv('CONSUL_CLIENT_CERT', '')
  await expect(new Client({ retryMs: 0 }).status.leader()).rejects.toThrow(
    `no answer from an agent at ${address}`,
  )
})
