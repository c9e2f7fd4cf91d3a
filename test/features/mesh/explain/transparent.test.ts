/** Calls through a transparent sidecar. */
import { expect, test } from 'vitest'
import { chainPath, type Chain } from '../../../../src/features/mesh/chain/chain.ts'
import { valueOf, type Facts, type Instance } from '../../../../src/features/mesh/explain/facts.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'
import { calling, chainWith, explained, known, rejecting, sidecar, stream, target } from './facts.ts'

const address = '240.180.110.5'
const row = { name: 'db', address, config: {} }
const web = (changes: Partial<Instance> = {}): Partial<Facts> =>
  calling(
    sidecar('web', {
      proxy: serviceProxy.fromJson({ Mode: 'transparent' }),
      allowed: known(row),
      ...changes,
    }),
  )
const withAddresses = (...autoVirtualIps: string[]): Partial<Facts> => {
  const chain = valueOf(chainWith().get(chainPath('db'))) as Chain
  return { chains: new Map([[chainPath('db'), known({ ...chain, autoVirtualIps })]]) }
}
const unlisted = web({ allowed: known(undefined) })
const hidden = 'the token may not read some services that the intentions allow, so they are left out'
const inUse =
  "error adding listener: 'transparent_listener:127.0.0.1:15001' has duplicate address: cannot bind"

test.each<[string, Partial<Facts>, string, string]>([
  ['an allowed call', {}, 'yes', `ok: web-proxy on here takes calls to ${address}`],
  ['the firewall', {}, 'yes', 'unchecked: whether a firewall rule redirects'],
  [
    'a deny',
    { ...unlisted, targets: new Map([['db', target([sidecar('db')], { Action: 'deny' })]]) },
    'no',
    'failed: web => * denies it',
  ],
  ['a name without an address', { ...unlisted, ...withAddresses() }, 'no', 'failed: db has no virtual IP'],
  [
    'a shared address',
    web({ allowed: known({ ...row, address: '' }) }),
    'no',
    'failed: db shares its virtual IP',
  ],
  ['a port in use', rejecting('web', inUse), 'no', 'but cannot listen'],
  [
    'the built-in proxy',
    { streams: known([stream('web', { Protocol: 'http' }), stream('db')]) },
    'no',
    'failed: the built-in proxy takes no calls to virtual IPs',
  ],
  [
    'a proxy of an unknown type',
    web({ isLocal: false, node: 'far' }),
    'unknown',
    'it depends on what runs as',
  ],
  [
    'a name that the list lacks, although its receivers allow the call',
    unlisted,
    'unknown',
    'only if an intention allows that name',
  ],
  [
    'an unreadable list',
    web({ allowed: { problem: 'no answer' } }),
    'unknown',
    'the services that web may call: no answer',
  ],
  [
    'names that the proxy may not read',
    { streams: known([stream('web', { Missing: [hidden] }), stream('db')]) },
    'unknown',
    hidden,
  ],
  [
    'a listed upstream',
    web({ proxy: { ...sidecar('web').proxy, mode: 'transparent' }, allowed: { problem: 'no answer' } }),
    'yes',
    'exposes db at 127.0.0.1:9191',
  ],
])('%s', (_, changes, verdict, finding) => {
  const text = explained({ ...web(), ...withAddresses(address), ...changes })
  expect([text.split('\n')[0], text]).toEqual([verdict, expect.stringContaining(finding)])
})

test('a deny is the only reason given, although it also takes the name off the list', () => {
  const targets = new Map([['db', target([sidecar('db')], { Action: 'deny' })]])
  expect(explained({ ...unlisted, ...withAddresses(address), targets })).not.toContain('unknown')
})
