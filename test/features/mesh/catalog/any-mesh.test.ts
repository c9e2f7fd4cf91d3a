import * as fc from 'fast-check'
import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { Conversion } from '../../../../src/archive/consul/index.ts'
import { inConsulFormat } from '../../../../src/archive/consul/to-consul.ts'
import {
  connectInstances,
  gatewayLinks,
  ingressInstances,
} from '../../../../src/features/mesh/catalog/queries.ts'
import { freeIps, hashedOffset, virtualIps } from '../../../../src/features/mesh/virtual-ips.ts'
import type { Command, StateStore } from '../../../../src/state/index.ts'
import { ruleLevels } from '../../../../src/state/rule-levels.ts'
import { aCheck, aNode } from '../../../state/builders.ts'
import { ask } from '../../../support/api-world.ts'
import { allTables, newStore } from '../../../support/new-store.ts'
import { TestHost } from '../../cache/world.ts'
import {
  deleteEntry,
  deregister,
  gateway,
  idsIn,
  linking,
  listening,
  native,
  plain,
  putEntry,
  register,
  sidecarOf,
} from './world.ts'

/** Old logs count their virtual IPs, as Consul does. virtual-ips.test.ts has the hashed ones. */
const level: Command = { type: 'raise-format-level', level: ruleLevels.transparentProxies - 1 }
const name = fc.constantFrom('web', 'Web', 'db')
const node = fc.constantFrom('n1', 'n2')
const service = fc.oneof(
  name.map(plain),
  name.map(native),
  name.map((each) => sidecarOf(each)),
  name.map((each) => sidecarOf(each, 'db')),
  fc.constantFrom(gateway('in', 'ingress'), gateway('out', 'terminating'), plain('out')),
)
const maintenance = (serviceId: string): Command => ({
  type: 'register',
  node: aNode({ name: 'n1' }),
  skipNodeUpdate: true,
  service: undefined,
  checks: [aCheck({ id: `_service_maintenance:${serviceId}`, serviceId, status: 'critical' })],
})
const anyCommand: fc.Arbitrary<Command> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.tuple(service, node, fc.constantFrom('passing', 'critical')).map((all) => register(...all)),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.constantFrom('web', 'db', 'web-proxy', 'out', ''), node)
      .map((all) => deregister(...all)),
  },
  name.map(maintenance),
  fc.subarray(['web', 'db', '*']).map((names) => linking('out', ...names)),
  fc.constantFrom(
    listening('in', 'http', '*'),
    listening('in', 'tcp', 'db'),
    putEntry('service-defaults', 'web', { Protocol: 'http' }),
    deleteEntry('service-defaults', 'web'),
    deleteEntry('terminating-gateway', 'out'),
  ),
)
const histories = fc.array(anyCommand, { minLength: 10, maxLength: 30 })

const queriesOf = (store: StateStore) => [
  ...['web', 'db'].flatMap((each) => [connectInstances(store, each), ingressInstances(store, each)]),
  ...['in', 'out'].map((each) => gatewayLinks(store, each)),
]
const answersOf = (store: StateStore) =>
  queriesOf(store).map((query) => ({ index: query.run().index, text: JSON.stringify(query.run().value) }))

function restored(chunks: Iterable<Buffer>, position: number): StateStore {
  const store = newStore()
  const restore = store.restore()
  for (const chunk of chunks) restore.add(chunk)
  restore.finish(position)
  return store
}

test('an answer that changes gets the index of the entry and wakes its readers, also on a restored server', async () => {
  const property = fc.property(histories, (commands) => {
    const store = newStore()
    store.apply(2, level)
    commands.forEach((command, at) => {
      const [index, before, woken] = [at + 3, answersOf(store), new Set<number>()]
      const twin = restored(store.snapshot(), index - 1)
      const stops = queriesOf(store).map(({ topics }, each) => store.watch(topics, () => woken.add(each)))
      for (const each of [store, twin]) each.apply(index, command)
      store.flush()
      for (const stop of stops) stop()
      answersOf(store).forEach((after, each) => {
        expect(after.index).toBeGreaterThanOrEqual(before[each]?.index ?? 0)
        if (after.text !== before[each]?.text) expect([after.index, woken.has(each)]).toEqual([index, true])
      })
      expect([answersOf(twin), twin.hash()]).toEqual([answersOf(store), store.hash()])
      const assigned = store.table(virtualIps).rows().all()
      const free = store.table(freeIps).rows().all()
      const offsets = [...assigned, ...free.filter(({ isCounter }) => !isCounter)].map(({ offset }) => offset)
      expect(offsets.toSorted((a, b) => a - b)).toEqual(
        Array.from({ length: free.at(-1)?.offset ?? 0 }, (_, each) => each + 1),
      )
    })
  })
  await fc.assert(property, { seed: 37, numRuns: 40 })
})

test('services outside the mesh, and other services in it, leave an index alone', () => {
  const store = newStore()
  const setup = [level, register(plain('web')), register(sidecarOf('web'))]
  const others = [register(plain('web'), 'n1', 'critical'), register(plain('x')), register(sidecarOf('db'))]
  ;[...setup, ...others].forEach((command, at) => store.apply(at + 2, command))
  expect(connectInstances(store, 'web').run().index).toBe(4)
})

test('virtual IPs go to Consul and come back', () => {
  const store = newStore()
  const commands = [level, register(native('a')), register(native('b')), deregister('a')]
  commands.forEach((command, at) => store.apply(at + 2, command))
  const conversion = new Conversion(
    allTables,
    (text) => hash('sha256', text, 'base64'),
    () => {},
  )
  const theirs = Buffer.concat([...inConsulFormat(allTables, store.snapshot(), 'dc1')])
  const back = restored([...conversion.add(theirs), ...conversion.end()], 10)
  back.apply(11, register(native('c')))
  back.apply(12, register(native('d')))
  const assigned = back.table(virtualIps).rows().all()
  expect(assigned.map(({ offset }) => offset)).toEqual([2, hashedOffset('c', 0), hashedOffset('d', 0)])
  expect(back.table(freeIps).rows().all()).toMatchObject([{ offset: 1 }, { offset: 2, isCounter: true }])
  expect(connectInstances(back, 'b').run().value).toHaveLength(1)
})

const copied = [
  '/v1/health/connect/web?',
  '/v1/health/connect/db?passing&merge-central-config',
  '/v1/health/ingress/db?',
  '/v1/catalog/connect/db?filter=ServicePort==80',
  '/v1/catalog/gateway-services/out?',
  '/v1/internal/mesh/virtual-ip/web?',
]

test('the copy of a host answers like a server, without asking one', async () => {
  const property = fc.property(histories, async (commands) => {
    const host = new TestHost()
    for (const target of copied) await host.get(`${target}&stale`)
    for (const command of commands) {
      host.reached.registry.apply(command)
      await host.pass(300)
      for (const target of copied) {
        const [ours, theirs] = [
          await host.get(`${target}&stale`),
          await ask(host.reached.api, `GET ${target}&stale`),
        ]
        expect([ours.status, ours.text, ours.headers]).toEqual([
          theirs.status,
          theirs.text,
          { ...theirs.headers, 'X-Consul-Lastcontact': expect.any(String) },
        ])
      }
    }
    expect(host.forwarded).toEqual([])
    host.cache.stop()
  })
  await fc.assert(property, { seed: 38, numRuns: 5 })
})

test('only a changed row travels, and the copy outlasts the servers', async () => {
  const host = new TestHost()
  for (const command of [level, register(sidecarOf('web'))]) host.reached.registry.apply(command)
  const { headers } = await host.get('/v1/health/connect/web?stale')
  const waiting = host.send(`GET /v1/health/connect/web?stale&index=${headers['X-Consul-Index']}`)
  host.received = ''
  host.reached.registry.apply(register(sidecarOf('web'), 'n2'))
  await host.pass()
  expect(idsIn(await waiting)).toEqual(['n1/web-proxy', 'n2/web-proxy'])
  expect(host.received).not.toContain('10.0.0.1')
  host.connect(undefined)
  await host.pass(5_000)
  expect(idsIn(await host.get('/v1/health/connect/web?stale'))).toHaveLength(2)
  expect((await host.get('/v1/health/connect/db?stale')).status).toBe(500)
  expect((await host.get('/v1/health/connect/web')).status).toBe(500)
})
