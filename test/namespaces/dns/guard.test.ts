import { expect, test } from 'vitest'
import { fixedPort, listenerPort, type PortRule } from '../../../src/domain/namespace.ts'
import { namespacedDns } from './world.ts'

const naming: PortRule = { kind: 'naming', namespace: 'default', isTrial: false }
const [no, none] = ['refused', 'NXDOMAIN']

// The answers at a port that is fixed to dev, at one that is fixed to `default`, and at a naming port.
test.each([
  ['web.service', '10.0.1.9', '10.0.0.9', no],
  ['web.service.dev.ns', '10.0.1.9', no, '10.0.1.9'],
  ['web.service.default.ns.dc1.dc', no, '10.0.0.9', '10.0.0.9'],
  ['nothing.query', none, none, no],
  ['nothing.query.prod.ns', no, no, none],
  ['app.node', '10.0.1.9', '10.0.0.9', no],
  ['mysql.node.prod.ns', no, no, '10.0.2.3'],
  ['server.node', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['server.node.prod.ns', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['consul.service', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['consul.service.prod.ns', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['service', '', '', ''],
  ['service.prod.ns', '', '', ''],
  ['0a000209.addr', '10.0.2.9', '10.0.2.9', '10.0.2.9'],
  ['10.0.0.1', 'server.node.dev.ns.dc1.dc.consul', 'server.node.dc1.consul', 'server.node.dc1.consul'],
  ['10.0.0.9', none, 'app.node.dc1.consul', no],
  ['10.9.9.9', none, none, none],
])('%s gives %s, %s and %s; a trial only reports', async (name, ...expected) => {
  for (const [at, rule] of [fixedPort('dev'), fixedPort('default'), naming].entries()) {
    const strict = await namespacedDns(rule)
    const trial = await namespacedDns({ ...rule, isTrial: true })
    const unguarded = await (await namespacedDns(rule.namespace)).dig(name)
    // The second answer may come from the cache.
    for (const count of [1, 2]) {
      expect([await strict.dig(name), await trial.dig(name)]).toEqual([
        expected[at] === no ? none : expected[at],
        unguarded,
      ])
      for (const { refused } of [strict, trial]) expect(refused).toHaveLength(expected[at] === no ? count : 0)
    }
  }
})

test.each([
  ['web.service', 'SRV', 'app.node.dc1.consul', 'app.node.default.ns.dc1.dc.consul'],
  ['named.service', 'SRV', 'app.node.dc1.consul', 'app.node.dc1.default.ns.consul'],
  ['named.service', 'CNAME', 'app.node.dc1.consul', 'app.node.dc1.default.ns.consul'],
  ['10.0.0.9', 'PTR', 'app.node.dc1.consul', 'app.node.default.ns.dc1.dc.consul'],
] as const)(
  'the target of %s %s is %s at the ordinary port, and %s at a listener',
  async (name, type, ...targets) => {
    for (const [at, rule] of [fixedPort('default'), listenerPort('default')].entries()) {
      const { dig, register } = await namespacedDns(rule)
      await register('default', 'other', '10.0.0.8', {
        Service: { Service: 'named', Address: 'app.node.dc1.consul' },
      })
      const target = (await dig(name, type)).split(' ').at(-1) ?? ''
      expect(target).toBe(targets[at])
      expect(await dig(target.replace(/\.consul$/, ''))).toBe('10.0.0.9')
    }
  },
)

test('a registered alias may lead into another namespace', async () => {
  const { dig, register, refused } = await namespacedDns(fixedPort('dev'))
  await register('dev', 'link', 'web.service.prod.ns.consul', { Service: { Service: 'shared' } })
  expect([await dig('shared.service'), refused]).toEqual(['web.service.prod.ns.consul,10.0.2.9', []])
})
