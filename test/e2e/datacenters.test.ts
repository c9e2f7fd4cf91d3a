/** Two datacenters as docs/datacenters.md has them: three servers in the west, one and a client in the east. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest'
import { AgentProcess, run, type Outcome } from '../support/agent-process.ts'
import { DnsClient } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { TestCluster } from '../support/test-cluster.ts'

const westNet = await claimNet()
const eastNet = await claimNet()
const folder = mkdtempSync(join(tmpdir(), 'proconsul-datacenters-'))
const west = new TestCluster(westNet, [], 'west')
const [west1] = west.servers as [AgentProcess]
const east1 = new AgentProcess(`${eastNet}.1`, 'east-1', ['-dev', '-datacenter=east'])
const eastClient = new AgentProcess(`${eastNet}.9`, 'east-web', [
  `-data-dir=${join(folder, 'client')}`,
  '-datacenter=east',
  `-join=${east1.host}`,
])
const east = [east1, eastClient]

beforeAll(async () => {
  await Promise.all([west.start(), east1.start()])
  await eastClient.start()
})
afterAll(async () => {
  await Promise.all(east.map((agent) => agent.kill()))
  await west.stop()
  rmSync(folder, { recursive: true })
})

const showOutput = (): void => {
  onTestFailed(() =>
    console.log(west.output(), ...east.map(({ name, output }) => `\n--- ${name}\n${output}`)),
  )
}
const command = (agent: AgentProcess, words: string, ...args: string[]): Promise<Outcome> =>
  run([...words.split(' '), `-http-addr=${agent.host}:8500`, ...args])

/** In another datacenter: a server there that is silent for seconds, as on a busy machine, fails the request. */
const commandElsewhere = (agent: AgentProcess, words: string, ...args: string[]): Promise<Outcome> =>
  eventually(`${words} ${args.join(' ')}`, async () => {
    const outcome = await command(agent, words, ...args)
    if (outcome.code !== 0) throw new Error(outcome.stderr)
    return outcome
  })

test('one server that joins another datacenter brings all servers of both together', async () => {
  showOutput()
  expect(await command(east1, 'join -wan', west1.host)).toMatchObject({
    code: 0,
    stdout: 'Successfully joined cluster by contacting 1 nodes.\n',
  })
  for (const agent of [east1, ...west.servers]) {
    await eventually(`${agent.name} sees four servers`, async () => {
      const { stdout } = await command(agent, 'members -wan')
      return ['east-1.east', 'consul-1.west', 'consul-2.west', 'consul-3.west'].every((name) =>
        new RegExp(`^${name} .* alive +server`, 'm').test(stdout),
      )
    })
  }
  await eventually('each answers the other', async () => {
    const there = await command(eastClient, 'kv get', '-datacenter=west', '-keys')
    const back = await command(west1, 'kv get', '-datacenter=east', '-keys')
    return there.code === 0 && back.code === 0
  })
  expect((await command(eastClient, 'catalog datacenters')).stdout).toBe('east\nwest\n')
  expect((await command(west1, 'catalog datacenters')).stdout).toBe('west\neast\n')
})

test('keys are written and read in the datacenter that is named, from any agent', async () => {
  showOutput()
  for (const [at, agent] of east.entries()) {
    await commandElsewhere(agent, 'kv put', '-datacenter=west', `key-${at}`, agent.name)
    expect((await command(west1, 'kv get', `key-${at}`)).stdout).toBe(`${agent.name}\n`)
    const { stdout } = await commandElsewhere(agent, 'kv get', '-datacenter=west', `key-${at}`)
    expect(stdout).toBe(`${agent.name}\n`)
    expect((await command(agent, 'kv get', `key-${at}`)).code).toBe(1)
    const { status, body } = await agent.api.request('GET', '/v1/kv/a', { query: 'dc=north' })
    expect([status, body.toString()]).toEqual([500, 'No path to datacenter'])
  }
})

interface Metrics {
  readonly Gauges: readonly { readonly Name: string; readonly Value: number }[]
}

async function waitingInTheWest(): Promise<number> {
  const all = await Promise.all(west.servers.map((server) => server.get<Metrics>('/v1/agent/metrics')))
  const gauges = all.flatMap(({ Gauges }) => Gauges)
  return gauges.reduce((sum, { Name, Value }) => sum + (Name.endsWith('queries_blocking') ? Value : 0), 0)
}

test('a blocking query in another datacenter is cancelled there when its client disconnects', async () => {
  showOutput()
  await west1.put('/v1/kv/awaited', 'in vain')
  const caller = new AbortController()
  const url = `http://${eastClient.host}:8500/v1/kv/awaited`
  const index = (await fetch(`${url}?dc=west`)).headers.get('x-consul-index')
  const waiting = fetch(`${url}?dc=west&wait=10m&index=${index}`, { signal: caller.signal }).catch(
    () => 'gone',
  )
  await eventually('a query waits in the west', async () => (await waitingInTheWest()) === 1)
  caller.abort()
  expect(await waiting).toBe('gone')
  await eventually('no query waits in the west', async () => (await waitingInTheWest()) === 0)
})

test('a blocking query waits in the other datacenter, and a backup comes from there', async () => {
  showOutput()
  await west1.put('/v1/kv/watched', 'before')
  const first = await eastClient.api.request('GET', '/v1/kv/watched', { query: 'dc=west&raw' })
  const index = String(first.headers['x-consul-index'])
  const news = eastClient.api.request('GET', '/v1/kv/watched', {
    query: `dc=west&raw&index=${index}&wait=10m`,
  })
  await west1.put('/v1/kv/watched', 'after')
  expect((await news).body.toString()).toBe('after')

  const backup = join(folder, 'west.snap')
  await commandElsewhere(eastClient, 'snapshot save', '-datacenter=west', backup)
  await west1.put('/v1/kv/watched', 'later')
  await commandElsewhere(eastClient, 'snapshot restore', '-datacenter=west', backup)
  expect((await command(west1, 'kv get', 'watched')).stdout).toBe('after\n')
})

test('a service is found by the name of its datacenter', async () => {
  showOutput()
  await west1.put('/v1/agent/service/register', { Name: 'shop', Port: 8080 })
  for (const agent of east) {
    const dns = new DnsClient(agent.host)
    const port = await eventually(`${agent.name} knows the shop in the west`, async () => {
      const { answers } = await dns.ask({ name: 'shop.service.west.consul', type: 'SRV' })
      return answers[0]?.data
    })
    expect(port).toBe('1 1 8080 consul-1.node.west.consul.')
    expect((await dns.ask({ name: 'shop.service.consul', type: 'SRV' })).answers).toEqual([])
  }
})

test('requests continue when the leader there fails', async () => {
  showOutput()
  const dead = await west.leader()
  await dead.kill()
  await commandElsewhere(eastClient, 'kv put', '-datacenter=west', 'after', 'the loss')
  expect((await commandElsewhere(east1, 'kv get', '-datacenter=west', 'after')).stdout).toBe('the loss\n')
  await dead.start()
})

test('a server that leaves, leaves both pools', async () => {
  showOutput()
  const [, , third] = west.servers as [AgentProcess, AgentProcess, AgentProcess]
  await eventually('the cluster can do without it', async () => (await command(third, 'leave')).code === 0)
  await eventually('the east sees that it has left', async () => {
    const { stdout } = await command(east1, 'members -wan', '-status=left')
    return stdout.includes('consul-3.west')
  })
  await eventually('so does the west', async () => {
    const { stdout } = await command(west1, 'members', '-status=left')
    return stdout.includes('consul-3 ')
  })
})
