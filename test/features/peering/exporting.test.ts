/** What the leader sends to a peer. */
import { afterEach, expect, test } from 'vitest'
import { exportMessage } from '../../../src/features/peering/core/export-message.ts'
import { openLinks } from '../../../src/features/peering/link/wiring.ts'
import { decode, instancesIn, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { configEntry } from '../../../src/features/mesh/entries/entry.ts'
import { runSteps } from '../../../src/base/steps.ts'
import type { CheckStatus, Command, ServiceData } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { subscriptions } from './far-side.ts'
import { Leader, type FarEnd } from './world.ts'

let leader: Leader
afterEach(() => leader.stop())

function register(
  name: string,
  number: number,
  status?: CheckStatus,
  fields: Partial<ServiceData> = {},
  output = '',
) {
  const service = aService({ id: `${name}-${number}`, name, ...fields })
  const checks = status ? [aCheck({ id: service.id, serviceId: service.id, status, output })] : []
  leader.registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks })
}

async function exporting(exports: string[], reads = true) {
  leader = new Leader().accept('east', { exports }).lead()
  const far = leader.connect({ reads })
  await far.send(...subscriptions)
  return far
}

const instancesOf = (message: Buffer) =>
  [...instancesIn(message)].map((bytes) => decode('Instance', bytes as Buffer))

/** The resources since the last call: `[a,b]` for a list, and `a: a-1 passing` for a service. */
async function news(far: FarEnd): Promise<string[]> {
  await leader.pass()
  return far.received.splice(0).flatMap(({ resource }) => {
    const value = (resource?.content?.value ?? Buffer.alloc(0)) as Buffer
    if (!resource) return []
    if (resource.type === resourceTypes.list) return `[${decode('Names', value).names ?? ''}]`
    const all = instancesOf(value).map(({ Service, Checks = [] }) =>
      [Service?.ID, ...Checks.map(({ Status }) => Status)].join(' '),
    )
    return `${resource.id}: ${all.join(', ')}`
  })
}

test('only exported services leave, each when it changes, and a list withdraws them', async () => {
  const far = await exporting(['a', 'consul'])
  expect(await news(far)).toEqual(['[a]', 'a: '])
  register('a', 1, 'passing')
  register('a', 2)
  register('a', 3, undefined, { kind: 'mesh-gateway' })
  register('private', 1)
  expect(await news(far)).toEqual(['a: a-1 passing, a-2'])
  register('a', 1, 'passing', {}, 'a new output')
  expect(await news(far)).toEqual([])
  leader.update({ exports: [] })
  register('a', 1, 'critical')
  expect(await news(far)).toEqual(['[]'])
  leader.update({ exports: ['a'] })
  expect(await news(far)).toEqual(['[a]', 'a: a-1 critical, a-2'])
})

test('* exports later services, and a repeated subscription sends nothing again', async () => {
  const far = await exporting(['*'])
  await news(far)
  register('a', 1)
  expect(await news(far)).toEqual(['[a]', 'a: a-1'])
  await far.send(...subscriptions)
  expect(await news(far)).toEqual([])
})

test("the stream of a deleted peering gets nothing of its successor's", async () => {
  const far = await exporting([])
  register('secret', 1)
  await news(far)
  const { registry } = leader
  // The leader's pass over its links now pauses.
  leader.update({ exports: [] })
  await leader.pass(0)
  registry.apply({ type: 'change-peering', verb: 'delete', name: 'east', id: leader.peering().id })
  leader.accept('east', { exports: ['secret'] })
  expect(await news(far)).toEqual([])
})

test('a service that is withdrawn during a pass does not leave', async () => {
  const far = await exporting([])
  await news(far)
  const { state } = leader.registry
  const instances = state.instances.bind(state)
  state.instances = (name) => {
    if (name === 'a') leader.update({ exports: ['a'] })
    return instances(name)
  }
  leader.update({ exports: ['a', 'b'] })
  expect(await news(far)).toEqual(['[a,b]', 'a: ', '[a]'])
})

test('nothing leaves before a read barrier', async () => {
  const far = await exporting(['a'])
  await news(far)
  const barrier = Promise.withResolvers<void>()
  leader.registry.barrier = barrier.promise
  register('a', 1)
  expect(await news(far)).toEqual([])
  barrier.resolve()
  expect(await news(far)).toEqual(['a: a-1'])
})

test('a peer that does not read gets the newest state when it does, and no backlog', async () => {
  const far = await exporting(['a'], false)
  for (let round = 0; round < 30; round++) {
    register('a', 1, 'passing', { tags: [String(round).repeat(100_000)] })
    await leader.pass()
  }
  register('a', 1, 'critical')
  far.startReading()
  const all = await news(far)
  expect([all.length < 10, all.at(-1)]).toEqual([true, 'a: a-1 critical'])
})

test('a rejection is reported until the service is sent again', async () => {
  const far = await exporting(['a'])
  const { nonce = '' } = far.received.findLast(({ resource }) => resource?.id === 'a')?.resource ?? {}
  await far.send(
    { resource: { type: resourceTypes.list } },
    { request: { type: resourceTypes.service, nonce, error: { text: 'no\u001b' } } },
  )
  expect(leader.conditions()['peering-incomplete']).toContain('export of a: the peer rejects it: no\\u001b')
  register('a', 1)
  await leader.pass()
  expect(leader.conditions()).toEqual({})
})

test('an instance leaves with one check and without its virtual IP, and a protected one as passing', async () => {
  leader = new Leader()
  const taggedAddresses = {
    'consul-virtual': { address: '240.0.0.1', port: 80 },
    lan: { address: '10.0.0.1', port: 80 },
  }
  register('a', 1, 'critical', { taggedAddresses }, 'secret output')
  const [own] = leader.registry.state.instances('a').run().value
  const all = [own!, { ...own!, protectedAs: 'warning' as const }]
  const { parts } = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax: Infinity }))
  const [plain, kept] = instancesOf(Buffer.concat(parts))
  expect(Object.keys(plain?.Service?.TaggedAddresses ?? {})).toEqual(['lan'])
  expect(plain?.Checks).toEqual([
    {
      Node: own?.node.name,
      CheckID: 'a-1:overall-check',
      Name: 'overall-check',
      Status: 'critical',
      ServiceID: 'a-1',
      ServiceName: 'a',
    },
  ])
  expect(kept?.Checks?.[0]?.Status).toBe('passing')
})

test('a service above the limit sends what fits, healthy instances first', async () => {
  leader = new Leader()
  for (const [at, status] of (['critical', 'warning', 'passing'] as const).entries())
    register('a', at, status)
  const all = leader.registry.state.instances('a').run().value
  const whole = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax: Infinity }))
  const bytesMax = Buffer.concat(whole.parts).length - 1
  const { parts, omitted } = await runSteps(exportMessage(all, { datacenter: 'dc1', bytesMax }))
  expect([instancesOf(Buffer.concat(parts)).map(({ Service }) => Service?.ID), omitted]).toEqual([
    ['a-2', 'a-1'],
    1,
  ])
})

test("the entry adds to a peering's own list, but only where it applies", () => {
  leader = new Leader().accept('east', { exports: ['own', 'Both'] })
  const Services = [
    ['both', 'east'],
    ['entry', 'east'],
    ['other', 'west'],
    ['longer', 'east-2'],
  ].map(([Name, Peer]) => ({ Name, Consumers: [{ Peer }] }))
  const put = configEntry.fromJson({ Kind: 'exported-services', Name: 'default', Services })
  leader.registry.apply({ type: 'change-entries', changes: [{ put }], countMax: 10 } as Command)
  const namesWith = (ports: object) =>
    openLinks({ ...leader.ports, ...ports }, leader.hub).peerings.exportsOf('east').names
  const inDev = { registry: { state: leader.registry.state, namespace: 'dev' } }
  expect([{}, { replicator: {} }, inDev].map(namesWith)).toEqual([
    ['Both', 'entry', 'own'],
    ['Both', 'own'],
    ['Both', 'own'],
  ])
})
