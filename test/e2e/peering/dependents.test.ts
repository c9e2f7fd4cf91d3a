/** The source of a share knows who depends on it. One server with ACLs; the tests build on each other. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { runWith } from '../../cli/fake-environment.ts'
import { saying } from '../../cli/kv/world.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { becomes, send } from '../namespaces/world.ts'

const net = await claimNet()
const agent = new AgentProcess(`${net}.1`, 'server', [
  '-dev',
  '-hcl=acl { enabled = true, default_policy = "deny", tokens { initial_management = "root", agent = "root" } }',
])
const attempt = (line: string, token = 'root') =>
  runWith(line.split(' '), {
    environment: { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: token },
  })
const ask = (line: string, body?: object, token = 'root') =>
  send(agent, line, body, { 'X-Consul-Token': token, 'X-Proconsul-Observer': 'true' })

async function output(line: string): Promise<string> {
  const { code, stdout, stderr } = await attempt(line)
  expect(code, `${line}: ${stderr}`).toBe(0)
  return stdout
}

async function tokenWith(Rules: string, AccessorID?: string): Promise<string> {
  const Name = crypto.randomUUID()
  await ask('PUT /v1/acl/policy', { Name, Rules })
  const path = AccessorID ? `/v1/acl/token/${AccessorID}` : '/v1/acl/token'
  return (await ask(`PUT ${path}`, { Policies: [{ Name }] })).json.SecretID
}

const reads = (namespace: string) => `namespace "${namespace}" { service_prefix "" { policy = "read" } }`
const consumers = (service: string, token?: string) =>
  ask(`GET /ns/infra/v1/catalog/consumers/${service}?peers&filter=Peer!=""`, undefined, token)

beforeAll(async () => {
  await agent.start()
  await eventually('the cluster accepts writes', () => output('namespace create -name=prod -production'))
  for (const name of ['infra', 'dev']) await output(`namespace create -name=${name}`)
  for (const Service of ['mail', 'db', 'unused'])
    await ask('PUT /ns/infra/v1/catalog/register', { Node: 'n', Address: '10.0.0.1', Service: { Service } })
  for (const to of ['dev', 'prod']) await output(`services share -name=mail -from=infra -to=${to}`)
  await ask('PUT /ns/infra/v1/peering/ns-dev', { Exports: ['mail', 'DB'] })
  await becomes(
    async () => (await consumers('mail')).json.map(({ Via }: { Via: string }) => Via),
    ['share', 'share'],
  )
})
afterAll(() => agent.kill())

test('a client that does not ask for peers gets none, because it may not know their values of Via', async () => {
  expect((await ask('GET /ns/infra/v1/catalog/consumers/db')).json).toEqual([])
})

test('the consumers of a service include its shares and exports', async () => {
  const toDev = { Peer: 'ns-dev', PeerNamespace: 'dev', Watching: true }
  expect((await consumers('Mail')).json).toMatchObject([
    { ...toDev, Via: 'share' },
    { PeerNamespace: 'prod' },
  ])
  expect((await consumers('db')).json).toMatchObject([{ ...toDev, Via: 'export' }])
  expect(await output('catalog consumers -namespace=infra db')).toMatch(
    /\ndev +ns-dev +export +watching now\n/,
  )
  expect(await attempt('catalog consumers -namespace=infra unused')).toMatchObject(
    saying(0, 'No consumers were found.'),
  )
})

test('so they do for the entry exported-services, and for a peer that has yet to connect', async () => {
  await ask('POST /v1/peering/token', { PeerName: 'east' })
  await output('services export -name=ledger -consumer-peers=east')
  const [row] = (await ask('GET /v1/catalog/consumers/ledger?peers')).json
  expect(row).toMatchObject({ Via: 'export', Peer: 'east', Watching: false })
  expect(row).not.toHaveProperty('PeerNamespace')
  expect(await output('catalog consumers ledger')).toMatch(/\neast +export +not connected\n/)
})

test('a token learns only what it may read, and is never told that there are no consumers', async () => {
  const vias = async (rules: string) =>
    (await consumers('mail', await tokenWith(rules))).json.map(({ Via }: { Via: string }) => Via)
  expect(await vias(`${reads('infra')} ${reads('dev')} peering = "read"`)).toEqual(['share', 'export'])
  await tokenWith(reads('infra'), '00000000-0000-0000-0000-000000000002')
  for (const token of [await tokenWith(reads('infra')), '']) {
    const { stdout, stderr } = await attempt('catalog consumers -namespace=infra db', token)
    expect(stdout).toBe('')
    expect(stderr).toContain('peering:read')
    expect(stderr).not.toMatch(/No consumers|dev/)
  }
})

test('a namespace from which production takes a service cannot be deleted', async () => {
  const refusal = 'Namespace "infra" cannot be deleted, because the production namespace "prod" takes'
  for (const target of ['infra', 'infra?force'])
    expect(await ask(`DELETE /v1/namespace/${target}`)).toMatchObject({
      status: 409,
      code: 'namespace.production',
      text: expect.stringContaining(refusal),
    })
  expect(await attempt('namespace delete -force infra')).toMatchObject(saying(1, refusal))
  expect((await ask('GET /ns/prod/v1/health/service/mail')).json).toHaveLength(1)
})

test('an import without a shared name counts too, but a service that production gives does not', async () => {
  await ask('PUT /ns/prod/v1/peering/ns-infra', { SharedNames: [], Exports: ['*'] })
  expect((await ask('DELETE /v1/namespace/infra?force')).status).toBe(409)
  await ask('PUT /ns/infra/v1/peering/ns-prod', { Exports: [] })
  // dev still takes mail.
  await output('namespace delete -force infra')
})

test('the taker names the deleted source, and a new namespace of that name starts afresh', async () => {
  const half = async () => (await ask('GET /ns/dev/v1/peering/ns-infra')).json
  await becomes(async () => (await half()).State, 'TERMINATED')
  expect((await half()).StreamStatus.LastError).toContain('the namespace infra was deleted')
  expect((await ask('GET /ns/dev/v1/internal/ui/peers')).json).toMatchObject([{ Namespace: 'infra' }])

  await output('namespace update -name=dev -production')
  await output('namespace create -name=infra')
  await output('namespace delete infra')

  await output('namespace create -name=infra')
  const mail = { Node: 'n', Address: '10.0.0.2', Service: { Service: 'mail' } }
  await ask('PUT /ns/infra/v1/catalog/register', mail)
  await output('services share -name=mail -from=infra -to=dev')
  expect((await ask('DELETE /v1/namespace/infra?force')).status).toBe(409)
})
