import { expect, test, vi } from 'vitest'
import { DirectLookup, type ResolverFiles } from '../../../src/base/dial/direct-lookup.ts'
import { lookupOne, Lookups } from '../../../src/base/dial/lookup.ts'

/** The C library of a host whose only address besides the loopback interface is one of IPv6. */
vi.mock('node:dns/promises', async (original) => ({
  ...(await original<object>()),
  lookup: async (_: string, { hints }: { hints: number }) =>
    (hints === 0 ? ['::1', '127.0.0.1'] : ['::1']).map((address) => ({ address })),
}))

test('localhost has its IPv4 address also on a host with only IPv6', async () => {
  expect(await lookupOne('localhost')).toBe('127.0.0.1')
})

const failing = (code: string): Promise<never> => Promise.reject(Object.assign(new Error(code), { code }))

test('lookups do not wait for a thread, and those that were answered never take one', async () => {
  const stuck = Promise.withResolvers<string[]>()
  const asked: string[] = []
  const system = (name: string) => (
    asked.push(name),
    name === 'ldap' ? Promise.resolve(['10.0.0.2']) : stuck.promise
  )
  const lookups = new Lookups({ system, direct: async (name) => (name === 'ldap' ? [] : ['10.0.0.1']) })
  const names = Array.from({ length: 200 }, (_, at) => `app-${at}`)
  const [found, ofOtherSource] = [names.map((name) => lookups.find(name)), lookups.find('ldap')]
  expect(await Promise.all(found)).toEqual(names.map(() => ['10.0.0.1']))
  const running = [...asked]
  stuck.resolve(['10.0.0.1'])
  expect(await ofOtherSource).toEqual(['10.0.0.2'])
  expect(asked).toEqual([...running, 'ldap'])
})

test('a quick answer of the system is final, is shared, and is not cached', async () => {
  let calls = 0
  const lookups = new Lookups({
    system: () => (calls++, failing('ENOTFOUND')),
    direct: async () => ['10.0.0.1'],
  })
  await expect(Promise.all([lookups.find('a'), lookups.find('a')])).rejects.toThrow('ENOTFOUND')
  await expect(lookups.find('a')).rejects.toThrow('ENOTFOUND')
  expect(calls).toBe(2)
})

const zone: Readonly<Record<string, string>> = {
  'web.corp': '10.0.0.1',
  'web.corp.lab': '10.0.0.2',
  'db.lab': '10.0.0.3',
  'slow.lab': '10.0.0.4',
  'nas.local': '10.0.0.5',
  own: '10.0.0.6',
}
const servers = {
  resolve4: (name: string) => {
    const address = zone[name.replace(/\.$/, '')]
    return address ? Promise.resolve([address]) : failing(name === 'slow.corp' ? 'ETIMEOUT' : 'ENOTFOUND')
  },
  resolve6: () => failing('ENODATA'),
} as unknown as ConstructorParameters<typeof DirectLookup>[1]
const mdns = 'hosts: files mdns4_minimal [NOTFOUND=return] dns'
const systemd = 'hosts: files myhostname resolve [!UNAVAIL=return] dns'

test.each<[string, Partial<ResolverFiles>, string[]]>([
  ['Own', { hosts: '10.1.0.1 x own # web\n::2 own' }, ['10.1.0.1', '::2']],
  ['own', { hosts: '10.1.0.1 own', nsswitch: 'hosts:dns files' }, ['10.0.0.6']],
  ['web', { resolv: 'search corp lab' }, ['10.0.0.1']],
  ['web', { hostName: 'host.corp' }, ['10.0.0.1']],
  ['db', { resolv: 'domain x\nsearch corp lab' }, ['10.0.0.3']],
  ['web.corp', { resolv: 'search lab' }, ['10.0.0.1']],
  ['web.corp', { resolv: 'search lab\noptions rotate ndots:5' }, ['10.0.0.2']],
  ['web.corp.', { resolv: 'search lab\noptions ndots:5' }, ['10.0.0.1']],
  ['slow', { resolv: 'search corp lab' }, []],
  ['web.corp', { nsswitch: 'hosts: files' }, []],
  ['web.corp', { nsswitch: 'hosts: files ldap dns' }, []],
  ['web.corp', { nsswitch: 'hosts: files [NOTFOUND=return] dns' }, []],
  ['web.corp', { nsswitch: mdns }, ['10.0.0.1']],
  ['nas.local', { nsswitch: mdns }, []],
  ['web.corp', { nsswitch: systemd, resolv: 'nameserver 127.0.0.53' }, ['10.0.0.1']],
  ['web.corp', { nsswitch: systemd, resolv: 'nameserver 10.0.0.53' }, []],
  ['own', { nsswitch: 'hosts: myhostname dns', hostName: 'own' }, []],
])('directly, %s with %j is %j', async (name, files, expected) => {
  const lookup = new DirectLookup(
    { nsswitch: '', hosts: '', resolv: '', hostName: 'host', ...files },
    servers,
  )
  expect(await lookup.find(name)).toEqual(expected)
})
