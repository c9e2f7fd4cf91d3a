/** BIND and unbound in front of an agent, told of the whole domain or of its services only. Port 53 needs root. */
import { afterAll, beforeAll, describe, expect, onTestFailed, test } from 'vitest'
import { DnsClient, type TypeName } from '../support/dns-client.ts'
import { claimNet } from '../support/loopback-net.ts'
import { Folder, Program, startRegistry } from './program.ts'

const net = await claimNet()
const host = `${net}.41`
/** BIND listens on addresses that an interface has, and on others not, even if they work. */
const resolver = { address: '127.0.0.1', port: 8642 }
const folder = new Folder()
let registry: Program

beforeAll(async () => {
  const dns_config = {
    enable_truncate: true,
    service_ttl: { '*': '9s' },
    node_ttl: '9s',
    soa: { min_ttl: 9 },
  }
  registry = await startRegistry(
    { product: 'proconsul', host, config: { ports: { dns: 53 }, dns_config } },
    folder,
  )
})
afterAll(async () => {
  await registry.stop()
  folder.remove()
})

type Expected = readonly [name: string, type: TypeName, code: number, data: readonly string[]]

const [ipv6, noSuchName] = ['fd000000000000000000000000000003', 3]
const srv = [
  '1 10 5432 alpha.node.dc1.consul.',
  '1 2 5433 beta.node.dc1.consul.',
  '1 1 5434 gamma.node.dc1.consul.',
]
const ofServices: readonly Expected[] = [
  // What is kept of one name or type must not hide another.
  ['absent.service.consul', 'A', noSuchName, []],
  ['own.service.consul', 'TXT', 0, []],
  ['own.service.consul', 'A', 0, ['10.9.0.1']],
  ['_db._tcp.service.consul', 'SRV', 0, srv],
  ['db.service.consul', 'SRV', 0, srv],
  ['db.service.consul', 'AAAA', 0, [ipv6]],
  ['db.service.consul', 'A', 0, ['10.0.0.1', '10.0.0.2']],
  ['same.service.consul', 'AAAA', 0, []],
  ['v1.2.db.service.consul', 'A', 0, ['10.0.0.1']],
  ['primary.db.service.consul', 'AAAA', 0, [ipv6]],
]
const ofAll: readonly Expected[] = [
  ...ofServices,
  ['db.service.dc1.consul', 'A', 0, ['10.0.0.1', '10.0.0.2']],
  ['_db._tcp.service.dc1.consul', 'SRV', 0, srv],
  ['_db._tcp.consul', 'A', 0, []],
  ['_db._tcp.consul', 'SRV', 0, srv],
  ['alpha.node.consul', 'TXT', 0, ['"a`=b=c=d"', '"as it is"', '"rack=a1"']],
  ['alpha.node.dc1.consul', 'A', 0, ['10.0.0.1']],
  ['gamma.node.consul', 'AAAA', 0, [ipv6]],
  ['0a000001.addr.dc1.consul', 'A', 0, ['10.0.0.1']],
  ['plain.query.consul', 'A', 0, ['10.0.0.1', '10.0.0.2']],
  ['_plain._tcp.query.consul', 'SRV', 0, srv],
  ['9.9.0.10.in-addr.arpa', 'PTR', noSuchName, []],
  ['1.0.0.10.in-addr.arpa', 'PTR', 0, ['alpha.node.dc1.consul.']],
]

async function answersOf(program: Program, questions: readonly Expected[]): Promise<readonly Expected[]> {
  const client = new DnsClient(resolver.address, resolver.port)
  await program.ready(async () => {
    const first = client.ask({ name: 'web.service.consul', type: 'A' }).catch(() => undefined)
    return (await Promise.race([first, program.ended]))?.answers.length
  })
  const answers: Expected[] = []
  for (const [name, type] of questions) {
    const { code, answers: records } = await client.ask({ name, type, tcp: true })
    answers.push([name, type, code, records.map(({ data }) => data).toSorted()])
  }
  return answers
}

const sorted = (all: readonly Expected[]): readonly Expected[] =>
  all.map(([name, type, code, data]) => [name, type, code, data.toSorted()])

async function expectAnswers(program: Program, zone: string): Promise<void> {
  onTestFailed(() => console.log(program.output))
  try {
    const questions = zone === 'consul' ? ofAll : ofServices
    expect(await answersOf(program, questions)).toEqual(sorted(questions))
    expect(program.output).not.toMatch(/FORMERR|SERVFAIL|not subdomain/)
  } finally {
    await program.stop()
  }
}

const forward = `{ type forward; forward only; forwarders { ${host}; }; }`
const staticStub = `{ type static-stub; server-addresses { ${host}; }; }`
const stub = `{ type stub; primaries { ${host}; }; }`
const bindZones = [
  ['consul', forward],
  ['consul', stub],
  ['consul', staticStub],
  ['service.consul', forward],
  ['service.consul', staticStub],
] as const

describe.each(['relaxed', 'strict'])('BIND with qname-minimization %s', (minimisation) => {
  test.each(bindZones)('and a zone %s %s', async (name, zone) => {
    const file = folder.write(
      'named.conf',
      `options {
  directory "${folder.path}";
  pid-file none;
  session-keyfile none;
  listen-on port ${resolver.port} { ${resolver.address}; };
  listen-on-v6 { none; };
  dnssec-validation no;
  qname-minimization ${minimisation};
};
controls {};
zone "${name}" ${zone};
zone "10.in-addr.arpa" ${zone === forward ? forward : staticStub};
`,
    )
    await expectAnswers(new Program('named', ['-g', '-c', file]), name)
  })
})

describe.each(['no', 'yes'])('unbound with qname-minimisation-strict: %s', (strict) => {
  test.each([
    ['consul', 'stub'],
    ['consul', 'forward'],
    ['service.consul', 'stub'],
    ['service.consul', 'forward'],
  ])('and the zone %s as a %s-zone', async (name, kind) => {
    const zone = (each: string): string => `${kind}-zone:\n  name: ${each}\n  ${kind}-addr: ${host}\n`
    const file = folder.write(
      'unbound.conf',
      `server:
  interface: ${resolver.address}
  port: ${resolver.port}
  access-control: 127.0.0.0/8 allow
  do-daemonize: no
  do-not-query-localhost: no
  qname-minimisation: yes
  qname-minimisation-strict: ${strict}
  local-zone: "10.in-addr.arpa." nodefault
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  module-config: "iterator"
  num-threads: 1
remote-control:
  control-enable: no
${zone(name)}${zone('10.in-addr.arpa')}`,
    )
    await expectAnswers(new Program('unbound', ['-d', '-c', file]), name)
  })
})
