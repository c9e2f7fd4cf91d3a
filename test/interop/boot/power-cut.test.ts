/** Agents that start on a host with only its loopback interface. Needs root. */
import { expect, test, type TestContext } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { net, Site, type BootHost } from './site.ts'

async function open(names: readonly string[], context: TestContext): Promise<BootHost[]> {
  const site = new Site('proconsul')
  context.onTestFailed(() => console.log(site.logs))
  context.onTestFinished(() => site.close())
  return site.open(names)
}

const waits = (host: BootHost) =>
  eventually(`${host.name} waits`, () => host.log.includes('waiting for an address'))

test.concurrent('three servers that know each other only from their data wait for their network', async (context) => {
  const servers = await open(['server1', 'server2', 'server3'], context)
  const peers = servers.map(({ address }) => `${address}:8300`)
  for (const server of servers) {
    server.configure({ server: true, bootstrap_expect: 3, retry_join: ['server1.test'] })
    server.boot()
  }
  const hasCluster = async (server: BootHost) => {
    expect((await server.ask<string[]>('GET', '/v1/status/peers')).toSorted()).toEqual(peers)
    return server.ask('PUT', `/v1/kv/${server.name}`, 'written')
  }
  for (const server of servers) await eventually('they form a cluster', () => hasCluster(server))

  await Promise.all(servers.map((server) => server.stop()))
  for (const server of servers) {
    await server.setAddress(undefined)
    server.configure({ server: true, bootstrap_expect: 3 })
  }
  // As if it had seen the others fail before it lost its own power.
  servers[0]!.write('data/serf/local.snapshot', '')
  servers[0]!.write('data/serf/remote.snapshot', '')
  for (const server of servers) server.boot()
  for (const server of servers) await waits(server)
  expect(servers.map(({ log }) => /\(in (.*?)\)/.exec(log)?.[1])).toEqual(Array(3).fill('the Raft group'))

  for (const server of servers) await server.setAddress(server.address)
  await eventually(
    'they have their data',
    async () => (await servers[0]!.ask<[]>('GET', '/v1/kv/server3')).length,
  )
  for (const server of servers) await eventually('they write again', () => hasCluster(server))
  expect(servers.map(({ exits }) => exits)).toEqual([0, 0, 0])
})

test.concurrent.for(['TERM', 'INT', 'USR2'])(
  'SIG%s ends the wait, and SIGHUP does not',
  async (signal, context) => {
    const [client] = await open(['client'], context)
    await client!.setAddress(undefined)
    client!.configure({ retry_join: [`${net}.9`] })
    client!.boot()
    await waits(client!)
    await client!.signal('HUP')
    await client!.stop(signal)
    expect(client!.log).toMatch(
      /waiting for an address[^\n]*\n==> SIG\w+: the agent was not started\nexit code 1\n$/,
    )
  },
)

test.concurrent('a laptop starts without its network, and reports when it has one again', async (context) => {
  const [laptop] = await open(['server'], context)
  laptop!.configure({ server: true, bootstrap_expect: 1, retry_join: ['localhost', laptop!.address] })
  laptop!.boot()
  await eventually('it writes', () => laptop!.ask('PUT', '/v1/kv/kept', 'before'))
  await laptop!.stop()
  await laptop!.setAddress(undefined)
  laptop!.boot()
  await eventually('it has its data', () => laptop!.ask('GET', '/v1/kv/kept'))
  expect(await laptop!.dig('server.node.consul')).toBe('127.0.0.1')
  expect(laptop!.log).not.toContain('waiting for an address')

  await laptop!.setAddress(laptop!.address)
  await eventually('it reports that', () => laptop!.log.includes('still advertises 127.0.0.1'))
})
