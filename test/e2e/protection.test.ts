/** Protection against mass failure, as programs beside a client agent see it, while the leader is killed. */
import { afterAll, expect, onTestFailed, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const cluster = new TestCluster(await claimNet())
const agent = cluster.client(4, 'host', ['-hcl=dns_config { only_passing = true }'])
afterAll(() => cluster.stop())

const ids = ['1', '2', '3']

async function register(id: string, duration: string, Status: string): Promise<void> {
  const Meta = { 'protect-threshold': '0.5', 'protect-duration': duration }
  const Check = { TTL: '1h', Status }
  await agent.put('/v1/agent/service/register', {
    ID: id,
    Name: 'shop',
    Address: `10.0.0.${id}`,
    Meta,
    Check,
  })
}

/** Waits until HTTP, the copy and DNS of the client agent, and DNS of a server, have these instances. */
async function expectInUse(expected: readonly string[], header: string | null): Promise<void> {
  await eventually(`instances ${expected.join()} are in use`, async () => {
    for (const mode of ['', '&stale', '&cached']) {
      const reply = await fetch(`http://${agent.host}:8500/v1/health/service/shop?passing${mode}`)
      const rows = (await reply.json()) as { Service: { ID: string } }[]
      expect(rows.map(({ Service }) => Service.ID)).toEqual(expected)
      expect(reply.headers.get('X-Proconsul-Protected')).toBe(header)
    }
    for (const { host } of [agent, servers[0] ?? agent]) {
      const { answers } = await new DnsClient(host).ask({ name: 'shop.service.consul', type: 'A' })
      expect(answers.map(({ data }) => data).toSorted()).toEqual(expected.map((id) => `10.0.0.${id}`))
    }
    return true
  })
}

let servers = cluster.servers

test('failed instances stay in use until the time is over, also with a new leader', async () => {
  onTestFailed(() => console.log(cluster.output()))
  await cluster.start(agent)
  const leader = await cluster.leader()
  for (const id of ids) await register(id, '1h', 'passing')
  await expectInUse(ids, null)
  // The leader commits the policy a moment after the first registration.
  await eventually('all instances have failed under protection', async () => {
    for (const id of ids) await agent.put(`/v1/agent/check/pass/service:${id}`)
    for (const id of ids) await agent.put(`/v1/agent/check/fail/service:${id}`)
    const rows = await agent.get<{ Protected?: true }[]>('/v1/health/service/shop')
    return rows.every(({ Protected }) => Protected) || undefined
  })
  await eventually(
    'the leader logs the start',
    () => leader.output.includes('protection started') || undefined,
  )
  await expectInUse(ids, 'true')
  const found = await new Client({ address: `http://${agent.host}:8500` }).findService('shop')
  expect(found).toMatchObject(ids.map((id) => ({ id, status: 'critical', isProtected: true })))

  await leader.kill()
  servers = servers.filter((server) => server !== leader)
  const next = await cluster.leader(servers)
  await agent.put('/v1/agent/service/maintenance/1?enable=true')
  await expectInUse(['2', '3'], 'true')

  for (const id of ids) await register(id, '1s', 'critical')
  await expectInUse([], null)
  await eventually('the leader logs the end', () => next.output.includes('protection ran out') || undefined)
})
