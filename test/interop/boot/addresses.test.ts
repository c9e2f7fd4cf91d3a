/** An agent on a host with IPv6, a load balancer's address, and the firewall rules of others. Needs root. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { snippetsOf } from '../../support/manual-snippets.ts'
import { need } from '../program.ts'
import { Site, type BootHost } from './site.ts'

const whole = 'fd00:1:2:3:4:5:6:7'
const curl = 'curl --silent --show-error --globoff --noproxy "*" --max-time 10'
const site = new Site('proconsul')
let host: BootHost

beforeAll(async () => {
  host = (await site.open(['server']))[0] as BootHost
  await host.run(`
    ip address add 10.5.0.100/32 dev lo
    ip address add 10.5.0.101/32 dev lo label lo:1
    ip address add ${whole}/64 dev eth0 nodad
    ip address add fe80::7/64 dev eth0 nodad`)
  host.configure({
    server: true,
    bootstrap_expect: 1,
    client_addr: '0.0.0.0',
    addresses: { http: `0.0.0.0 unix://${host.folder}/http.sock` },
    http_config: { allow_write_http_from: ['127.0.0.0/8'] },
    ports: { https: 8501, grpc: 8502 },
  })
  host.boot()
  await eventually('it takes writes', () => host.ask('PUT', '/v1/kv/k', 'v'))
})
afterAll(() => site.close())

test('the addresses on lo are not advertised', async () => {
  expect(await host.ask('GET', '/v1/agent/members')).toMatchObject([{ Addr: host.address }])
})

test('0.0.0.0 includes ::1, and no other IPv6 address', async () => {
  const sockets = (await host.run('ss --listening --numeric --no-header --tcp --udp --ipv6'))
    .trim()
    .split('\n')
  const places = sockets
    .map((line) => line.split(/\s+/))
    .map(([protocol, , , , place]) => `${protocol} ${place}`)
  const ports = [8500, 8501, 8502, 8600].map((port) => `tcp [::1]:${port}`)
  expect(places.toSorted()).toEqual([...ports, 'udp [::1]:8600'])
  expect(await host.run(`${curl} http://[::1]:8500/v1/kv/k?raw`)).toBe('v')
  await eventually('DNS answers', async () => (await host.dig('server.node.consul', '::1')) === host.address)
})

test('the right to write from 127.0.0.1 covers ::1, and no other address', async () => {
  const put = (ip: string): Promise<string> => host.run(`${curl} -X PUT -d v http://${ip}:8500/v1/kv/k`)
  expect((await put('[::1]')).trim()).toBe('true')
  expect(await put(host.address)).toBe('Access is restricted')
})

test.each([
  ['mapped', '::ffff:10.42.0.60', '10.42.0.60', ''],
  ['whole', whole, '', whole],
  ['bracketed', `[${whole}]`, '', whole],
])('a service at a %s address resolves', async (Name, Address, a, aaaa) => {
  await host.ask('PUT', '/v1/agent/service/register', { Name, Address, Port: 80 })
  await eventually('it resolves', () => host.dig(`${Name}.service.consul SRV`))
  const answers = ['A', 'AAAA'].map((type) => host.dig(`${Name}.service.consul ${type}`))
  expect(await Promise.all(answers)).toEqual([a, aaaa])
})

test.each(['%25eth0', '%eth0'])(
  'an HTTP check reaches a link-local address with the zone %s',
  async (zone) => {
    const port = 8080 + zone.length
    const serve = `require('http').createServer((_, reply) => reply.end('up')).listen(${port}, 'fe80::7%eth0')`
    site.switch.start('ip', ['netns', 'exec', host.name, process.execPath, '-e', serve])
    const check = { Name: `port-${port}`, HTTP: `http://[fe80::7${zone}]:${port}/health`, Interval: '1s' }
    await host.ask('PUT', '/v1/agent/check/register', check)
    await eventually('the check passes', async () => {
      const checks = await host.ask<Record<string, object>>('GET', '/v1/agent/checks')
      expect(checks[check.Name]).toMatchObject({ Status: 'passing' })
      return true
    })
  },
)

test("the manual's firewall rule can be loaded again and again, and leaves the rules of others alone", async () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/mesh/transparent.md'), 'utf8')
  const rules = snippetsOf('transparent.md', page).find(({ label }) => label === 'nft')?.text ?? ''
  const load = `${need('nft')} -f ${host.write('proconsul.nft', rules.replace('skuid web', 'skuid root'))}`
  await host.run('iptables-nft -t nat -A POSTROUTING -s 172.17.0.0/16 -j MASQUERADE')
  const loaded = await host.run(`${load}; ${load}; ${need('nft')} list ruleset`)
  expect(loaded.match(/masquerade|redirect to/gi)).toHaveLength(2)
  expect(await host.run('iptables-nft -t nat -S')).toContain('MASQUERADE')
})

test('an agent starts with 0.0.0.0 on a host without IPv6', async () => {
  await host.stop()
  await host.run('ip address delete ::1/128 dev lo')
  host.boot()
  await eventually('it takes writes', () => host.ask('PUT', '/v1/kv/k', 'w'))
  expect([host.exits, host.log]).toEqual([0, expect.stringContaining('only IPv4 reaches 0.0.0.0:8500')])
})
