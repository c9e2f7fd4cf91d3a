/** An operator drains and reweighs instances on other hosts, while agents restart. */
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { Client } from '../../sdk/src/index.ts'
import { run, type AgentProcess } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { lastRelease, oldRelease } from '../support/old-release.ts'
import { TestCluster } from '../support/test-cluster.ts'

const cluster = new TestCluster(await claimNet(), ['-hcl=telemetry { prometheus_retention_time = "1h" }'])
const fresh = cluster.client(11, 'fresh')
const old = cluster.client(12, 'old')
const hosts = [fresh, old]
const client = new Client({ address: `${fresh.host}:8500` })

const cli = (line: string, ...more: string[]) =>
  run([...line.split(' '), ...more], { CONSUL_HTTP_ADDR: `${fresh.host}:8500` })

async function untilDnsHas(name: string, wanted: readonly AgentProcess[]): Promise<void> {
  await eventually(`${name} has the addresses of ${wanted.map((each) => each.name).join()}`, async () => {
    const { answers } = await new DnsClient(fresh.host).ask({ name: `${name}.consul`, type: 'A' })
    return (
      answers
        .map(({ data }) => data)
        .toSorted()
        .join() === wanted.map(({ host }) => host).join()
    )
  })
}

const register = (host: AgentProcess, Name: string) =>
  host.put('/v1/agent/service/register', { Name, Port: 80, Tags: [host.name], EnableTagOverride: true })

beforeAll(async () => {
  old.program = oldRelease(lastRelease)
  await cluster.start(...hosts)
  for (const host of hosts) await register(host, 'web')
  await untilDnsHas('web.service', hosts)
})
beforeEach(() => onTestFailed(() => console.log(cluster.output())))
afterAll(async () => {
  client.close()
  await cluster.stop()
})

test('an override shows in DNS, prepared queries and streams', async () => {
  await client.query.create({ Name: 'canary', Service: { Service: 'web', Tags: ['canary'] } })
  const stream = client.changes.service('web')
  await stream.next()
  const { stdout } = await cli(
    'services override -name=web -with-tag=old -weight=0 -tag=canary -reason=trial',
  )
  expect(stdout).toBe('Overridden: web on old\n')
  for await (const change of stream) if (JSON.stringify(change).includes('"Passing":0')) break
  await untilDnsHas('web.service', [fresh])
  await untilDnsHas('canary.query', [old])
  expect((await cli('services override')).stdout).toMatch(/^old +web +web +weight 0 \(warning 0\) .* trial$/m)
})

test('agents of this release and of the last one do not fight overrides when they compare their node', async () => {
  await client.catalog.setOverride(
    hosts.flatMap(({ name: Node }) => [
      { Node, Maintenance: 'disks' },
      { Node, ServiceID: 'web', Maintenance: 'dump', Tags: ['canary'], Meta: { a: 'b' } },
    ]),
  )
  await Promise.all(
    hosts.map(async (host) => {
      await host.kill()
      await host.start()
      // An agent compares before its first write, and removes before it adds.
      await register(host, 'marker')
      await eventually(
        'it has compared',
        async () => (await host.get<object[]>(`/v1/catalog/service/marker?tag=${host.name}`)).length > 0,
      )
      expect(await host.get('/v1/agent/service/web')).toMatchObject({ Tags: [host.name] })
      expect(host.output).not.toMatch(/removing catalog entries|reverting changes/)
    }),
  )
  const metrics = await (await cluster.leader()).api.request('GET', '/v1/agent/metrics?format=prometheus')
  expect(metrics.body.toString()).toMatch(/state_overrides 5$/m)
  expect(metrics.body.toString()).not.toMatch(/catalog_deregister_count [1-9]/)
  await untilDnsHas('web.service', [])
  expect((await cli('maint -node=old')).stdout).toMatch(/Reason: disks[^]*Reason: dump/)
})

test('programs see the overrides of a node through every kind of read', async () => {
  for (const agent of [fresh, ...cluster.servers]) {
    for (const query of ['', '?stale', '?stale', '?consistent', '?registered', '?registered&stale']) {
      const reads = await Promise.all([1, 2, 3].map(() => agent.get(`/v1/health/node/old${query}`)))
      for (const read of reads)
        expect(JSON.stringify(read).includes('disks'), query).toBe(!query.includes('registered'))
    }
  }
})

test('a snapshot brings overrides back', async () => {
  const file = join(fresh.dataDir, 'backup.snap')
  expect(await cli('maint -node=old -disable')).toMatchObject({ code: 0 })
  await client.catalog.removeOverride({ service: 'web', parts: ['maintenance'] })
  await cli('snapshot save', file)
  await cli('services override -name=web -remove=all')
  await untilDnsHas('canary.query', [])
  expect(await cli('snapshot restore', file)).toMatchObject({ code: 0 })
  await untilDnsHas('canary.query', [old])
})

test('maint says why traffic does not return', async () => {
  await old.put('/v1/agent/maintenance?enable=true')
  await untilDnsHas('old.web.service', [])
  expect(await cli('maint -node=old -disable')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('on that host'),
  })
  expect(await cli('maint -node=olf -disable')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('Unknown node "olf"'),
  })
})
