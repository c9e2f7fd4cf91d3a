/** The authority moves from Consul to us and back, and a client agent of Consul gets its leaves from our server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, onTestFinished, test } from 'vitest'
import { leaf, roots } from '../../../src/features/mesh/ca/records.ts'
import { AgentProcess, run } from '../../support/agent-process.ts'
import { eventually } from '../../support/eventually.ts'
import { claimNet } from '../../support/loopback-net.ts'
import { handshake, type Identity } from '../../support/mesh-certificates.ts'
import { ConsulProcess } from '../consul-process.ts'

const net = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-mesh-ca-'))
const file = (name: string): string => join(folder, name)
const connect = '-hcl=connect { enabled = true }'
const consulServer = (number: number): AgentProcess =>
  new ConsulProcess(`${net}.${number}`, 'server-1', [
    '-server',
    '-bootstrap',
    `-data-dir=${file(`server-${number}`)}`,
    '-hcl=performance { raft_multiplier = 1 }',
    connect,
  ])
const [first, last] = [consulServer(1), consulServer(4)]
const ours = new AgentProcess(`${net}.2`, 'server-1', ['-dev', '-accept-consul-agents'])
const client = new ConsulProcess(`${net}.3`, 'web-1', [
  `-data-dir=${file('client')}`,
  `-retry-join=${ours.host}`,
  connect,
])

const identity = (agent: AgentProcess, service: string): Promise<Identity> =>
  eventually(`${agent.host} has a leaf`, async () => ({
    leaf: leaf.fromJson(await agent.get(`/v1/agent/connect/ca/leaf/${service}`)),
    roots: roots.fromJson(await agent.get('/v1/agent/connect/ca/roots')),
  }))

/** Runs the command line of the agent's own program. */
async function command(agent: AgentProcess, ...args: string[]): Promise<string> {
  const outcome = await run(args, { CONSUL_HTTP_ADDR: `${agent.host}:8500` }, agent.program)
  expect(outcome).toMatchObject({ code: 0 })
  return outcome.stdout
}

let fromConsul: Identity

beforeAll(async () => {
  await Promise.all([first.start(), ours.start()])
  // So that its log is longer than ours.
  await identity(first, 'ready')
  for (let count = 0; count < 40; count++) await first.put('/v1/kv/count', String(count))
  fromConsul = await identity(first, 'db')
  await identity(ours, 'ready')
  await command(first, 'snapshot', 'save', file('consul.snap'))
  await command(ours, 'snapshot', 'restore', file('consul.snap'))
  await Promise.all([first.kill(), client.start(), last.start()])
})
afterAll(async () => {
  await Promise.all([first, ours, client, last].map((agent) => agent.kill()))
  rmSync(folder, { recursive: true })
})

async function expectMutualTrust(one: Identity, other: Identity): Promise<void> {
  expect(await handshake(one, other)).toContain(one.leaf.serviceUri)
  expect(await handshake(other, one)).toContain(other.leaf.serviceUri)
}

test("our leaves have higher indexes than those of Consul's servers, because its agents would ignore them otherwise", async () => {
  expect((await identity(client, 'next')).leaf.modifyIndex).toBeGreaterThan(fromConsul.leaf.modifyIndex)
})

test("leaves of Consul's servers, of our agent and of Consul's agent on our server accept each other", async () => {
  onTestFailed(() => console.log(ours.output, client.output))
  for (const agent of [ours, client]) {
    const web = await identity(agent, 'web')
    expect(web.roots).toMatchObject({
      activeRootId: fromConsul.roots.activeRootId,
      trustDomain: fromConsul.roots.trustDomain,
    })
    await expectMutualTrust(web, fromConsul)
  }
})

test("Consul's commands read the configuration and rotate the root through its agent", async () => {
  onTestFailed(() => console.log(ours.output, client.output))
  const shown = JSON.parse(await command(client, 'connect', 'ca', 'get-config')) as { Config: object }
  expect(shown).toMatchObject({ Provider: 'consul', Config: { LeafCertTTL: '72h' } })
  writeFileSync(
    file('ca.json'),
    JSON.stringify({ ...shown, Config: { ...shown.Config, PrivateKeyBits: 384 } }),
  )
  await command(client, 'connect', 'ca', 'set-config', `-config-file=${file('ca.json')}`)
  await eventually(
    'its agent knows both roots',
    async () => (await identity(client, 'web')).roots.roots.length === 2,
  )
  await expectMutualTrust(await identity(client, 'api'), fromConsul)
})

test('a snapshot takes the rotated authority back to Consul', async () => {
  onTestFailed(() => console.log(last.output))
  const web = await identity(ours, 'shop')
  await command(client, 'snapshot', 'save', file('back.snap'))
  await identity(last, 'ready')
  await command(last, 'snapshot', 'restore', file('back.snap'))
  let count = 0
  const back = await eventually('Consul signs with our root', async () => {
    const found = await identity(last, `service-${count++}`)
    return (
      found.roots.activeRootId === web.roots.activeRootId &&
      found.leaf.serviceUri.includes(web.roots.trustDomain) &&
      found
    )
  })
  await expectMutualTrust(back, web)
  await expectMutualTrust(back, fromConsul)
})

test('agents follow a restored authority of another trust domain, although its indexes are lower', async () => {
  const before = await identity(ours, 'db')
  const path = '/v1/agent/connect/ca/roots'
  const known = Number((await client.api.request('GET', path)).headers['x-consul-index'])
  const other = new AgentProcess(`${net}.5`, 'server-1', ['-dev'])
  onTestFinished(async () => {
    await other.kill()
  })
  await other.start()
  const { trustDomain } = (await identity(other, 'db')).roots
  expect(Number((await other.api.request('GET', path)).headers['x-consul-index'])).toBeLessThan(known)
  await command(other, 'snapshot', 'save', file('other.snap'))
  await command(ours, 'snapshot', 'restore', file('other.snap'))
  // The proxies on Consul's agents wait like this.
  expect(await client.get(`${path}?index=${known}`)).toMatchObject({ TrustDomain: trustDomain })
  const renewed = leaf.fromJson(
    await ours.get(`/v1/agent/connect/ca/leaf/db?index=${before.leaf.modifyIndex}`),
  )
  expect(renewed.serviceUri).toContain(trustDomain)
  await expectMutualTrust(await identity(ours, 'db'), await identity(client, 'new'))
})
