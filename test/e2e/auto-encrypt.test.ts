/** Clients that get their certificate from a server: HTTPS, their first token, and the last release. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, expect, onTestFailed, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { AgentProcess, proconsul, run } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'
import { OpensslAuthority } from '../support/openssl.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-auto-encrypt-'))
afterAll(() => rmSync(folder, { recursive: true }))
const authority = new OpensslAuthority(folder)
const { cert, key } = authority.issue('server', { names: 'DNS:server.dc1.consul' })
const issuing = join(folder, 'issuing.hcl')
const running: AgentProcess[] = []
afterEach(() => Promise.all(running.splice(0).map((agent) => agent.kill())))

interface Setup {
  readonly serverProgram?: string
  readonly clientProgram?: string
  /** For both. */
  readonly hcl?: string
}

async function start({ serverProgram = proconsul, clientProgram = proconsul, hcl = '' }: Setup) {
  const shared = `-hcl=tls { internal_rpc { ca_file = "${authority.file}" verify_outgoing = true } } ${hcl}`
  const server = new AgentProcess(`${net}.1`, 'server-1', [
    '-server',
    '-bootstrap',
    `-data-dir=${mkdtempSync(join(folder, 'data-'))}`,
    `-config-file=${issuing}`,
    shared,
    `-hcl=cert_file = "${cert}" key_file = "${key}" verify_incoming_rpc = true`,
  ])
  const client = new AgentProcess(`${net}.2`, 'web-1', [
    `-data-dir=${mkdtempSync(join(folder, 'data-'))}`,
    `-join=${server.host}`,
    shared,
    '-hcl=ports { https = 8501 } performance { rpc_hold_timeout = "60s" }',
    `-hcl=auto_encrypt { tls = true dns_san = ["web.example.com", "server.dc1.consul"] ip_san = ["${net}.2"] }`,
  ])
  server.program = serverProgram
  client.program = clientProgram
  running.push(server, client)
  onTestFailed(() => console.log(server.output, client.output))
  writeFileSync(issuing, 'auto_encrypt { allow_tls = true }')
  await server.start()
  return { server, client }
}

const says = (agent: AgentProcess, text: string): Promise<unknown> =>
  eventually(`${agent.name} says: ${text}`, () => agent.output.includes(text))

test('a client serves HTTPS with its names, and loses its access when allow_tls is switched off', async () => {
  const { server, client } = await start({})
  await client.start()
  await says(client, 'issued a certificate')
  const { body: ca } = await server.api.request('GET', '/v1/connect/ca/roots', { query: 'pem=true' })
  const ask = (servername: string) =>
    new ApiClient({ address: `https://${client.host}:8501`, tls: { ca, servername } }).request(
      'GET',
      '/v1/status/leader',
    )
  await eventually('its address is valid', () => ask(''))
  for (const name of ['localhost', 'web.example.com']) expect((await ask(name)).status).toBe(200)
  await expect(ask('server.dc1.consul')).rejects.toThrow(/altnames/)

  await server.kill()
  writeFileSync(issuing, '')
  await server.start()
  await eventually('the server has its state again', () => server.put('/v1/kv/colour', 'green'))
  await eventually('the server refuses the certificate', async () => {
    await ask('')
    return server.output.includes('its certificate was issued by an unknown CA')
  })
  expect((await ask('')).status).toBe(500)
})

test('with access control, a client without a token gets no certificate, and can be given one', async () => {
  const { server, client } = await start({ hcl: 'acl { enabled = true default_policy = "deny" }' })
  const { SecretID: management } = await eventually(
    'access control is ready',
    async () => JSON.parse(await server.put('/v1/acl/bootstrap')) as { SecretID: string },
  )
  const manager = new ApiClient({ address: `${server.host}:8500`, token: management })
  const body = JSON.stringify({ NodeIdentities: [{ NodeName: 'web-1', Datacenter: 'dc1' }] })
  const { SecretID: own } = await eventually('the token is created', async () => {
    const created = await manager.request('PUT', '/v1/acl/token', { body })
    return JSON.parse(created.body.toString()) as { SecretID: string }
  })
  await client.start()
  await says(client, `give it a token with node:write on "web-1"`)
  expect(client.output).not.toContain('issued a certificate')
  const give = (token: string) =>
    run(['acl', 'set-agent-token', `-http-addr=${client.host}:8500`, 'agent', own], {
      CONSUL_HTTP_TOKEN: token,
    })
  expect(await give(management)).toMatchObject({ code: 0 })
  expect(await give(own)).toMatchObject({ code: 1, stderr: expect.stringContaining('agent:write') })
  await client.put(`/v1/agent/service/register?token=${management}`, { Name: 'shop' })
  await eventually('its service is in the catalog', async () =>
    (await manager.request('GET', '/v1/catalog/service/shop')).body.includes('web-1'),
  )
})

test('a client of the last release gets a certificate', async () => {
  const { client } = await start({ clientProgram: oldRelease(lastRelease) })
  await client.start()
  await eventually('it writes', () => client.put('/v1/kv/colour', 'green'))
})

test('a server of the last release issues a certificate', async () => {
  const { client } = await start({ serverProgram: oldRelease(lastRelease) })
  await client.start()
  await eventually('it writes', () => client.put('/v1/kv/colour', 'green'))
})
