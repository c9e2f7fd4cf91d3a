/** What a host's applications see when a link breaks or is congested. Needs root. */
import { join } from 'node:path'
import { expect, test, type TestContext } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { gateway, Site, type BootHost } from './site.ts'

function newSite(context: TestContext): Site {
  const site = new Site('proconsul')
  context.onTestFailed(() => console.log(site.logs))
  context.onTestFinished(() => site.close())
  return site
}

const register = (server: BootHost, Address: string, Port = 5432): Promise<unknown> =>
  server.ask('PUT', '/v1/catalog/register', { Node: 'db', Address, Service: { Service: 'db', Port } })

type Hosts = [BootHost, BootHost, BootHost, BootHost]

test.for(['DROP', 'REJECT'])(
  'a host is right within 10 s after a firewall has begun to %s the packets of its server to another datacenter',
  async (verdict, context) => {
    const names = ['server1', 'server2', 'server-west', 'client']
    const [cut, other, west, client] = (await newSite(context).open(names)) as Hosts
    const common = { verify_server_hostname: false, retry_join: [cut.address] }
    for (const server of [cut, other])
      server.configure({ ...common, server: true, bootstrap_expect: 2, retry_join_wan: [west.address] })
    west.configure({ ...common, retry_join: [], server: true, bootstrap_expect: 1, datacenter: 'west' })
    client.configure(common)
    // The host cannot help itself by changing its server.
    await client.run(`iptables -A OUTPUT -d ${other.address} -p tcp --dport 8300 -j REJECT`)
    west.boot()
    await eventually('the west takes writes', () => register(west, '10.1.0.1'))
    for (const host of [cut, other, client]) host.boot()
    const resolvesTo = (address: string) =>
      eventually(`DNS has ${address}`, async () => (await client.dig('db.service.west.consul')) === address)
    await resolvesTo('10.1.0.1')

    await cut.run(
      `iptables -A OUTPUT -d ${west.address} -j ${verdict}; iptables -A INPUT -s ${west.address} -j ${verdict}`,
    )
    const cutAtMs = performance.now()
    await register(west, '10.1.0.2')
    await resolvesTo('10.1.0.2')
    expect(await client.ask('PUT', '/v1/kv/k?dc=west&cas=0', 'v')).toBe(true)
    expect(performance.now() - cutAtMs).toBeLessThan(10_000)
    expect(await west.ask('GET', '/v1/kv/k')).toMatchObject([{ Value: btoa('v') }])

    const conditions = async (): Promise<string> =>
      JSON.stringify(await cut.ask('GET', '/v1/internal/conditions'))
    const message = 'server server1 reaches datacenter west only through server2'
    await eventually('a condition names the server', async () => (await conditions()).includes(message))
    await cut.run('iptables -F')
    await eventually('it clears', async () => !(await conditions()).includes(message))
  },
)

/** After SIGUSR2, the delay grows to 7 s, so slowly that the stream is never silent. */
const congestedLine = (to: string): string => `
  const { openLine } = await import('${join(import.meta.dirname, '../../support/slow-line.ts')}')
  let fromMs = Infinity
  const roundTripMs = () => Math.floor(Math.min(7000, Math.max(0, 0.6 * (performance.now() - fromMs))))
  await openLine({ from: '${gateway}', to: '${to}', port: 8300, roundTripMs, isOneWay: true })
  process.on('SIGUSR2', () => (fromMs = performance.now()))
  console.log(process.pid)`

test('with max_stale=2s on a link that delays by 7 s, no answer is older than it says', async (context) => {
  const site = newSite(context)
  const [server, client] = (await site.open(['server', 'client'])) as Hosts
  const line = site.switch.start(process.execPath, [
    '--input-type=module',
    '-e',
    congestedLine(server.address),
  ])
  await line.ready(async () => /^\d+$/m.test(line.output))
  await client.run(`iptables -t nat -A OUTPUT -p tcp --dport 8300 -j DNAT --to-destination ${gateway}`)
  server.configure({ server: true, bootstrap_expect: 1 })
  client.configure({ retry_join: [server.address] })
  for (const host of [server, client]) host.boot()
  /** By the port of the instance: when it was replaced. */
  const replacedAtMs: number[] = []
  const read = async (query: string): Promise<{ ageMs: number; outdatedMs: number }> => {
    const askedAtMs = performance.now()
    const { status, headers, body } = await client.api.request('GET', '/v1/health/service/db', { query })
    if (status !== 200) return { ageMs: 0, outdatedMs: -Infinity }
    const version = Number(/"Port": ?(\d+)/.exec(body.toString())?.[1])
    return {
      ageMs: Number(headers['x-consul-lastcontact']),
      outdatedMs: askedAtMs - (replacedAtMs[version] ?? Infinity),
    }
  }
  await eventually('the server takes writes', () => register(server, '10.1.0.1', 0))
  await eventually('the host has it', async () => (await read('stale')).ageMs > 0)

  await site.run(`kill -USR2 ${/^\d+$/m.exec(line.output)?.[0]}`)
  const [limited, unlimited] = [[read('stale&max_stale=2s')], [read('stale')]]
  await eventually('the answers are 7 s late', async () => {
    await register(server, '10.1.0.1', replacedAtMs.length + 1)
    replacedAtMs.push(performance.now())
    limited.push(read('stale&max_stale=2s'))
    unlimited.push(read('stale'))
    return ((await unlimited.at(-1))?.outdatedMs ?? 0) > 6_500
  })
  const answers = await Promise.all([...limited, ...unlimited])
  expect(answers.filter(({ ageMs, outdatedMs }) => outdatedMs > ageMs + 100)).toEqual([])
  expect((await Promise.all(limited)).filter(({ ageMs }) => ageMs > 2_000)).toEqual([])
})
