/** `NAME.virtual.consul` beside namespaces and peers. */
import { expect, test } from 'vitest'
import { fixedPort, type PortRule } from '../../../../src/domain/namespace.ts'
import { namespacedDns } from '../../../namespaces/dns/world.ts'
import { imported, peersIn } from '../../peering/reads/imports.ts'
import { register, sidecarOf } from './world.ts'

async function withSidecarOfDb(port: string | PortRule) {
  const { worlds, dig } = await namespacedDns(port)
  const { registry } = worlds.default
  registry.apply(register(sidecarOf('db'), 'n7'))
  return { registry, dig }
}

const dbIp = '240.180.110.5'
const none = 'NXDOMAIN'

test.each<[string, string | PortRule, ...answers: string[]]>([
  ['an ordinary port', 'default', dbIp, dbIp, ''],
  ['a port whose default is dev', 'dev', '', dbIp, ''],
  ['a naming port', { kind: 'naming', namespace: 'default', isTrial: false }, none, dbIp, ''],
  ['a port that is fixed to dev', fixedPort('dev'), '', none, ''],
])('at %s, a virtual name resolves only in the namespace default', async (_, port, ...answers) => {
  const { dig } = await withSidecarOfDb(port)
  expect([
    await dig('db.virtual'),
    await dig('db.virtual.default.ns'),
    await dig('db.virtual.dev.ns'),
  ]).toEqual(answers)
})

test('a virtual name never leads to a peer, even if the name is shared', async () => {
  const { registry, dig } = await withSidecarOfDb('default')
  const peers = peersIn((command) => registry.write(command))
  await peers.create('east', { sharedNames: ['db', 'vault'] })
  await peers.put(imported('db', 1), imported('vault', 2))
  const answers = {
    'db.service': '10.9.0.1',
    'db.virtual': dbIp,
    'db.connect': '10.0.0.7',
    'db.virtual.east.peer': none,
    'vault.service': '10.9.0.2',
    'vault.virtual': '',
  }
  for (const [name, answer] of Object.entries(answers))
    expect([name, await dig(name)]).toEqual([name, answer])
})
