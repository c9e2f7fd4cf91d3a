/** Programs of Debian that find services by DNS, as their users set them up. Port 53 needs root. */
import { createServer, type Server } from 'node:http'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { ApiClient } from '../../src/api/client/client.ts'
import { DnsClient, type Question } from '../support/dns-client.ts'
import { eventually } from '../support/eventually.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, outputOf, Program, startRegistry } from './program.ts'

const net = await claimNet()
const host = `${net}.3`
const folder = new Folder()
const running: Program[] = []
const pages: Server[] = []

/** Started, ready once it answers `question`, and ended with the others. */
async function startForwarder(program: Program, client: DnsClient, question: Question): Promise<void> {
  running.push(program)
  await program.ready(async () => {
    const answer = await Promise.race([client.ask(question), program.ended])
    return answer && answer.answers.length > 0
  })
}

beforeAll(async () => {
  const config = { ports: { dns: 53 }, dns_config: { enable_truncate: true, service_ttl: { '*': '1s' } } }
  running.push(await startRegistry({ product: 'proconsul', host, config }, folder))
})
afterAll(async () => {
  await Promise.all(running.map((program) => program.stop()))
  for (const server of pages) server.close()
  folder.remove()
})

const lines = (text: string): string[] => text.trim().split('\n').toSorted()

test('dig reads every section and retries over TCP after a truncated answer', async () => {
  const dig = (...args: string[]): Promise<string> => outputOf('dig', [`@${host}`, ...args])
  expect(lines(await dig('+short', 'db.service.consul'))).toEqual(['10.0.0.1', '10.0.0.2'])
  expect(lines(await dig('+short', '-x', '10.0.0.1'))).toEqual(['alpha.node.dc1.consul.'])
  const cut = await dig('+noedns', '+norecurse', 'fat.service.consul', 'SRV')
  expect(cut).toContain('Truncated, retrying in TCP mode')
  expect(cut).toContain('ANSWER: 50,')
  expect(cut).not.toMatch(/WARNING|malformed|extra bytes/i)
})

test("glibc's resolver finds services and nodes by name and by address", async () => {
  const resolv = folder.write('resolv.conf', `nameserver ${host}\nsearch service.consul node.consul\n`)
  const nsswitch = folder.write('nsswitch.conf', 'hosts: dns\n')
  // A mount of its own for each file: nobody else on this machine sees them.
  // Without the option, it looks for no addresses of a kind that only the loopback interface has.
  const getent = (database: string, name: string): Promise<string> => {
    const mounts = `mount --bind ${resolv} /etc/resolv.conf && mount --bind ${nsswitch} /etc/nsswitch.conf`
    return outputOf('unshare', [
      '--mount',
      'sh',
      '-c',
      `${mounts} && exec getent --no-addrconfig ${database} ${name}`,
    ])
  }
  expect(await getent('ahostsv4', 'db.service.consul')).toMatch(/^10\.0\.0\.[12] +STREAM/)
  expect(await getent('ahostsv6', 'gamma')).toMatch(/^fd00::3 +STREAM/)
  expect(await getent('ahosts', 'own')).toMatch(/^(?=[^]*10\.9\.0\.1)(?=[^]*fd00::9:1)/)
  expect(await getent('hosts', '10.0.0.2')).toMatch(/beta\.node\.dc1\.consul/)
  expect(await getent('ahosts', 'absent.service.consul')).toBe('')
})

test('dnsmasq forwards the domain, by UDP and TCP, and addresses back to names', async () => {
  const address = `${net}.4`
  const args = [
    '--keep-in-foreground',
    '--log-facility=-',
    '--conf-file=/dev/null',
    '--pid-file=',
    '--user=root',
  ]
  args.push('--no-resolv', '--no-hosts', '--port=8600', `--listen-address=${address}`, '--bind-interfaces')
  args.push(`--server=/consul/${host}`, `--rev-server=10.0.0.0/8,${host}`)
  const client = new DnsClient(address)
  await startForwarder(new Program('dnsmasq', args), client, { name: 'db.service.consul', type: 'A' })
  const all = await client.ask({ name: 'fat.service.consul', type: 'SRV', tcp: true })
  expect([all.answers.length, all.flags]).toEqual([50, expect.stringContaining('ra')])
  const back = await client.ask({ name: '1.0.0.10.in-addr.arpa', type: 'PTR' })
  expect(back.answers.map(({ data }) => data)).toEqual(['alpha.node.dc1.consul.'])
  expect((await client.ask({ name: 'absent.service.consul', type: 'A' })).code).toBe(3)
})

test('unbound takes the answers of the domain, with letters of random case in its questions', async () => {
  const address = `${net}.5`
  const file = folder.write(
    'unbound.conf',
    `server:
  interface: ${address}
  port: 8600
  access-control: 127.0.0.0/8 allow
  do-daemonize: no
  do-not-query-localhost: no
  use-caps-for-id: yes
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  module-config: "iterator"
  num-threads: 1
remote-control:
  control-enable: no
stub-zone:
  name: consul
  stub-addr: ${host}
`,
  )
  const client = new DnsClient(address)
  await startForwarder(new Program('unbound', ['-d', '-c', file]), client, {
    name: 'db.service.consul',
    type: 'A',
  })
  const all = await client.ask({ name: 'fat.service.consul', type: 'SRV', tcp: true })
  expect([all.code, all.answers.length]).toEqual([0, 50])
  const absent = await client.ask({ name: 'absent.service.consul', type: 'A' })
  expect([absent.code, absent.authority.map(({ type }) => type)]).toEqual([3, ['SOA']])
})

test('HAProxy fills a server template from SRV records, and follows changes and overridden weights', async () => {
  const api = new ApiClient({ address: `http://${host}:8500` })
  const change = async (path: string, body: object): Promise<void> => {
    const reply = await api.request('PUT', `/v1/catalog/${path}`, { body: JSON.stringify(body) })
    expect([reply.status, reply.body.toString().trim()]).toEqual([200, 'true'])
  }
  const addPage = async (Node: string, Address: string): Promise<void> => {
    const server = createServer((_request, response) => response.end(Node))
    pages.push(server)
    await new Promise<void>((resolve) => server.listen(8080, Address, resolve))
    await change('register', { Node, Address, Service: { Service: 'pages', Port: 8080 } })
  }
  await addPage('page-1', `${net}.11`)
  await addPage('page-2', `${net}.12`)
  const file = folder.write(
    'haproxy.cfg',
    `resolvers registry
  nameserver server-1 ${host}:53
  accepted_payload_size 8192
  timeout resolve 1s
  hold valid 1s
  hold obsolete 1s
defaults
  mode http
  timeout connect 10s
  timeout client 10s
  timeout server 10s
frontend front
  bind ${host}:8080
  default_backend pages
backend pages
  balance roundrobin
  server-template page 4 _pages._tcp.service.consul resolvers registry resolve-prefer ipv4 init-addr none
`,
  )
  const haproxy = new Program('haproxy', ['-db', '-f', file])
  running.push(haproxy)
  const served = async (): Promise<string> => {
    const seen = new Set<string>()
    for (let asked = 0; asked < 8; asked++) seen.add(await (await fetch(`http://${host}:8080/`)).text())
    return [...seen].toSorted().join(' ')
  }
  await haproxy.ready(async () => (await served()) === 'page-1 page-2')
  await change('deregister', { Node: 'page-1' })
  await addPage('page-3', `${net}.13`)
  await eventually('page-3 instead of page-1', async () => (await served()) === 'page-2 page-3')

  for (const [Node, Passing] of Object.entries({ 'page-2': 95, 'page-3': 5 })) {
    const body = JSON.stringify({ Node, ServiceID: 'pages', Weights: { Passing } })
    expect((await api.request('PUT', '/v1/catalog/override', { body })).status).toBe(200)
  }
  await eventually('the canary gets 5 of 100 requests', async () => {
    const answers: string[] = []
    while (answers.length < 100) answers.push(await (await fetch(`http://${host}:8080/`)).text())
    return Math.abs(answers.filter((each) => each === 'page-3').length - 5) <= 1
  })
})
