import { expect, test } from 'vitest'
import { namespacedDns } from './world.ts'

const [none, failed] = ['NXDOMAIN', 'SERVFAIL']

// The answers at agents whose default is `default`, `dev`, and a namespace that does not exist.
test.each([
  ['web.service', '10.0.0.9', '10.0.1.9', failed],
  ['web.service.prod.ns', '10.0.2.9', '10.0.2.9', '10.0.2.9'],
  ['web.service.default.ns', '10.0.0.9', '10.0.0.9', '10.0.0.9'],
  ['web.service.gone.ns', none, none, none],
  ['only-default.service', '10.0.0.2', none, failed],
  ['nothing.query', none, none, failed],
  ['consul.service', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['consul.service.prod.ns', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['consul.service.gone.ns', none, none, none],
  ['server.node', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['server.node.prod.ns', '10.0.0.1', '10.0.0.1', '10.0.0.1'],
  ['server.node.gone.ns', none, none, none],
  ['external.node', '10.0.0.2', none, failed],
  ['external.node.prod.ns', none, none, none],
  ['mysql.node.prod.ns', '10.0.2.3', '10.0.2.3', '10.0.2.3'],
  ['10.0.0.1', 'server.node.dc1.consul', 'server.node.dev.ns.dc1.dc.consul', none],
  ['10.0.0.2', 'external.node.dc1.consul', none, none],
  ['10.0.1.9', none, 'app.node.dev.ns.dc1.dc.consul', none],
])('%s gives %s, %s and %s', async (name, ...expected) => {
  const answers = []
  for (const each of ['default', 'dev', 'gone']) answers.push(await (await namespacedDns(each)).dig(name))
  expect(answers).toEqual(expected)
})

test.each([
  ['default', 'web.service', 'app.node.dc1.consul'],
  ['default', 'web.service.default.ns', 'app.node.default.ns.dc1.dc.consul'],
  ['dev', 'web.service', 'app.node.dev.ns.dc1.dc.consul'],
  ['dev', 'web.service.prod.ns', 'app.node.prod.ns.dc1.dc.consul'],
])('at an agent in %s, the target of %s is %s', async (agentDefault, name, target) => {
  expect(await (await namespacedDns(agentDefault)).dig(name, 'SRV')).toContain(target)
})

test('a cached answer ends with a change in its namespace, and with the namespace', async () => {
  const { dig, register, remove } = await namespacedDns('default')
  const both = async () => [await dig('web.service.dev.ns'), await dig('consul.service.dev.ns')]
  expect(await both()).toEqual(['10.0.1.9', '10.0.0.1'])
  await register('dev', 'app', '10.0.1.8')
  expect(await both()).toEqual(['10.0.1.8', '10.0.0.1'])
  remove('dev')
  expect(await both()).toEqual([none, none])
})

test('a query that outlives the stop opens no further source', async () => {
  const { dig, stop } = await namespacedDns('dev')
  await dig('web.service')
  await stop()
  expect(await dig('app.node')).toBe(failed)
})
