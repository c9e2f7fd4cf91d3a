/** What the leader stores of a peer's messages. */
import { afterEach, describe, expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { encode, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import { importTable } from '../../../src/features/peering/state/imports.ts'
import { isAwaited } from '../../../src/features/peering/state/peerings.ts'
import { repeatOn } from '../../support/task-loop.ts'
import { instance, instances, list, resource, service, serviceMessage } from './far-side.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

let leader: Leader
afterEach(() => leader.stop())

function connected() {
  leader = new Leader().accept().lead()
  return leader.connect()
}

/** Calls `look` after each log entry. */
function afterEachEntry(look: () => void): void {
  const { registry } = leader
  const write = registry.write.bind(registry)
  registry.write = (command) => write(command).finally(look)
}

const storedRows = () => leader.registry.state.table(importTable).rows().all()
const storedBytes = () => leader.registry.state.table(importTable).rows().bytes

test('a service is stored whether it comes before or after its list, and only if it is listed', async () => {
  const far = connected()
  await far.send(service('a', [instance('a', 1)]), service('hidden', [instance('hidden', 1)]))
  expect(leader.rows()).toEqual([])
  await far.send(
    list('a', 'B', 'consul'),
    service('b', [instance('B', 1)]),
    service('consul', [instance('consul', 1)]),
  )
  expect(leader.rows()).toEqual(['a-1', 'B-1'])
  expect(leader.registry.state.sizes()).toMatchObject({ nodes: 0, instances: 0 })
})

test('a new peering awaits its list, and then the first message of each listed service', async () => {
  const far = connected()
  const awaited = () => ['a', 'b', 'c', 'later'].filter((name) => isAwaited(leader.peering(), name))
  await far.send(service('a', [instance('a', 1)]))
  expect(awaited()).toEqual(['a', 'b', 'c', 'later'])
  await far.send(list('a', 'b', 'c'))
  expect(awaited()).toEqual(['b', 'c'])
  await far.send(service('b', []), list('a', 'b', 'later'))
  expect(awaited()).toEqual([])
})

test('a new stream clears nothing, but its list withdraws what it lacks', async () => {
  const first = connected()
  await first.send(list('a', 'b'), service('a', [instance('a', 1)]), service('b', [instance('b', 1)]))
  const second = leader.connect()
  await second.send({ heartbeat: {} })
  expect([first.status?.text, leader.rows()]).toEqual([
    'a newer stream has replaced this one',
    ['a-1', 'b-1'],
  ])
  await second.send(list('a'))
  expect([leader.rows(), isAwaited(leader.peering())]).toEqual([['a-1'], false])
})

test('a service that is listed again does not return with its old instances', async () => {
  const far = connected()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  await far.send(list(), list('a'))
  await far.send(list())
  await far.send(list('a'))
  expect(leader.rows()).toEqual([])
})

test('a repeated message writes nothing, and a change only its own row', async () => {
  const far = connected()
  await far.send(list('a'), service('a', instances('a', 1, 3)))
  const { index } = leader.registry
  await far.send(list('a'), service('a', instances('a', 1, 3).toReversed()))
  expect(leader.registry.index).toBe(index)
  await far.send(service('a', [...instances('a', 1, 2), instance('a', 3, { status: 'warning' })]))
  const changed = leader.registry.state
    .table(importTable)
    .rows()
    .all()
    .filter(({ modifyIndex }) => modifyIndex > index)
  expect(changed.map(({ service: { id }, status }) => [id, status])).toEqual([['a-3', 'warning']])
  await far.send(service('a', instances('a', 1, 3)))
  expect(leader.rows()).toEqual(['a-1', 'a-2', 'a-3'])
})

test('a deployment that replaces a large service leaves healthy instances after each log entry', async () => {
  const far = connected()
  await far.send(list('a'), service('a', instances('a', 0, 250)))
  const healthy: number[] = []
  afterEachEntry(() => healthy.push(leader.rows().filter((row) => !row.includes(':')).length))
  await far.send(
    service('a', [...instances('a', 1_000, 290, { status: 'critical' }), ...instances('a', 2_000, 10)]),
  )
  expect([healthy.length, Math.min(...healthy), leader.rows().length]).toEqual([3, 10, 300])
})

test('after a restore or a failed write, the last messages are stored again', async () => {
  const far = connected()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  const { registry } = leader
  const { content } = registry.snapshot()
  const saved = [...content]
  await far.send(service('a', [instance('a', 1, { status: 'critical' })]))
  await registry.restore(ReadableStream.from(saved))
  registry.stores.flush()
  await leader.pass()
  expect(leader.rows()).toEqual(['a-1:critical'])
  const { write } = registry
  registry.write = () => Promise.reject(failure('raft.outcome-unknown'))
  await far.send(service('a', [instance('a', 1)]))
  registry.write = write
  await leader.pass(2_000)
  expect(leader.rows()).toEqual(['a-1'])
})

test('a new stream compares only after the writes of the previous one are applied', async () => {
  const first = connected()
  await first.send(list('a'), service('a', [instance('a', 1)]))
  const { registry } = leader
  const [write, gate] = [registry.write.bind(registry), Promise.withResolvers<void>()]
  registry.write = (command) => gate.promise.then(() => write(command))
  await first.send(service('a', [instance('a', 2)]))
  await leader.connect().send(list('a'), service('a', [instance('a', 1)]))
  gate.resolve()
  await leader.pass()
  expect(leader.rows()).toEqual(['a-1'])
})

test('a late write reaches no other peering of the same name', async () => {
  await connected().send(list('a'))
  const late = {
    name: 'east',
    id: 'former',
    put: [imported('a', 1)],
    removed: [],
    isReplacement: false,
    arrived: [],
  }
  leader.registry.apply({ type: 'change-imports', ...late })
  expect(leader.rows()).toEqual([])
})

test('a dialer stores changing addresses at most once a second', async () => {
  leader = new Leader('-hcl=peering { enabled = false }')
    .accept('east', { privateKey: '', streamSecret: 's' })
    .lead()
  const far = leader.connect()
  await far.send(list())
  const { index } = leader.registry
  for (let port = 1; port <= 20; port++)
    await far.send(resource(resourceTypes.addresses, '', encode('Names', { names: [`a:${port}`] })))
  await leader.pass(2_000)
  expect([leader.peering().addresses, leader.registry.index - index <= 4]).toEqual([['a:20'], true])
})

test('reading goes on while a write waits, and only the newest message is stored', async () => {
  const far = connected()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  const { registry } = leader
  const [write, gate] = [registry.write.bind(registry), Promise.withResolvers<void>()]
  registry.write = (command) => gate.promise.then(() => write(command))
  for (let number = 2; number <= 9; number++) await far.send(service('a', [instance('a', number)]))
  expect(far.received.filter(({ request }) => request?.nonce)).toHaveLength(10)
  const { index } = registry
  gate.resolve()
  await leader.pass()
  expect([leader.rows(), registry.index - index]).toEqual([['a-9'], 2])
})

describe('the quota', () => {
  async function full() {
    const far = connected()
    await far.send(list('a', 'b'), service('a', instances('a', 10, 20)))
    leader.quotaBytes = 4 * storedBytes()
    return far
  }

  test('imports get a quarter, and take up what was left out when there is room', async () => {
    const far = await full()
    await far.send(service('b', [instance('b', 10, { status: 'critical' }), instance('b', 11)]))
    expect(leader.conditions()['peering-incomplete']).toMatch(
      /import of b: no room for 2 instances; .* a quarter/,
    )
    await far.send(service('a', instances('a', 10, 19)))
    await leader.pass(6_000)
    expect(leader.rows().slice(19)).toEqual(['b-11'])
    leader.quotaBytes *= 2
    await leader.pass(6_000)
    expect([leader.rows().length, leader.conditions()]).toEqual([21, {}])
  })

  test('replacements may use the reserve, but no more', async () => {
    const far = await full()
    await far.send(service('a', instances('a', 100, 20)))
    expect([leader.rows()[0], leader.rows().length, leader.conditions()]).toEqual(['a-100', 20, {}])
    await far.send(service('a', instances('a', 200, 20, { Service: { Meta: { pad: 'x'.repeat(500) } } })))
    expect(storedBytes()).toBeLessThanOrEqual((leader.quotaBytes / 4) * 1.125)
    expect(leader.rows().every((row) => row.startsWith('a-2'))).toBe(true)
    expect(leader.rows().length).toBeGreaterThan(0)
  })

  test('a peer that has filled it leaves another its part, and keeps its own deployments', async () => {
    const east = await full()
    const west = leader.accept('west').connect({ name: 'west' })
    await west.send(list('c'), service('c', instances('c', 10, 20)))
    const count = (prefix: string) => leader.rows().filter((row) => row.startsWith(prefix)).length
    expect(count('c-')).toBe(10)
    await east.send(service('a', instances('a', 100, 20)), service('b', instances('b', 10, 1)))
    expect([count('a-1'), count('b-'), count('c-')]).toEqual([20, 0, 10])
  })

  test('however many peers come, their parts take at most half of the quota', async () => {
    await full()
    for (const name of ['p2', 'p3', 'p4', 'p5', 'p6'])
      await leader
        .accept(name)
        .connect({ name })
        .send(list('c'), service('c', instances('c', 10, 20)))
    expect(storedBytes()).toBeLessThanOrEqual(leader.quotaBytes / 2)
  })

  test('an instance that outgrows it keeps its old tags, but never its old address', async () => {
    const far = await full()
    const large = { Tags: ['x'.repeat(20_000)] }
    const changed = [
      instance('a', 10, { Service: large, status: 'warning' }),
      instance('a', 11, { Service: { ...large, Port: 81 } }),
    ]
    await far.send(service('a', [...changed, ...instances('a', 12, 18)]))
    expect(leader.rows().slice(0, 2)).toEqual(['a-10:warning', 'a-12'])
  })

  /** Other records have filled the registry. */
  async function refusing({ hasReserve }: { hasReserve: boolean }) {
    const far = connected()
    await far.send(list('a', 'b'), service('a', instances('a', 1, 3)), service('b', instances('b', 1, 2)))
    const { registry } = leader
    const write = registry.write.bind(registry)
    registry.write = (command) =>
      command.type === 'change-imports' &&
      registry.state.growth(command, 0) > 0 &&
      !(hasReserve && command.isReplacement)
        ? Promise.reject(failure('limits.state-quota', { reason: 'the disk is full' }))
        : write(command)
    return far
  }

  test('failures and removals arrive although the registry refuses all growth', async () => {
    const far = await refusing({ hasReserve: false })
    await far.send(
      service('a', [instance('a', 1, { status: 'critical' }), instance('a', 2), ...instances('a', 70, 3)]),
    )
    expect(leader.rows()).toEqual(['a-1:critical', 'a-2', 'b-1', 'b-2'])
    expect(leader.conditions()['peering-incomplete']).toContain('the disk is full')
  })

  test("one service's addition does not keep another's deployment from the registry's reserve", async () => {
    const far = await refusing({ hasReserve: true })
    const gate = Promise.withResolvers<void>()
    const { write } = leader.registry
    leader.registry.write = (command) => gate.promise.then(() => write(command))
    await far.send(service('a', instances('a', 1, 2)))
    await far.send(service('a', instances('a', 1, 4)), service('b', instances('b', 100, 2)))
    gate.resolve()
    await leader.pass()
    expect(leader.rows()).toEqual(['a-1', 'a-2', 'a-3', 'b-100', 'b-101'])
    expect(leader.conditions()['peering-incomplete']).not.toContain('import of b')
  })
})

test.each<[string, Parameters<typeof instance>[2], object]>([
  ["its host's address", { Node: { Address: '10.1.1.1' } }, { node: { address: '10.1.1.1' } }],
  ["its host's metadata", { Node: { Meta: { rack: '7' } } }, { node: { meta: { rack: '7' } } }],
  ['its datacenter', { Node: { Datacenter: 'other' } }, { datacenter: 'other' }],
  ['its port', { Service: { Port: 81 } }, { service: { port: 81 } }],
  ['its tags', { Service: { Tags: ['v2'] } }, { service: { tags: ['v2'] } }],
])('an instance follows a change of %s, also together with its health', async (_, change, expected) => {
  const far = connected()
  await far.send(list('a'), service('a', instances('a', 1, 2)))
  await far.send(
    service('a', [instance('a', 1, change), instance('a', 2, { ...change, status: 'critical' })]),
  )
  expect(storedRows()).toMatchObject([
    { ...expected, status: 'passing' },
    { ...expected, status: 'critical' },
  ])
})

test('the same ID on two nodes, or from two peers, is two instances', async () => {
  const twins = [instance('a', 1), instance('a', 1, { Node: { Node: 'other' } })]
  const east = connected()
  await east.send(list('a'), service('a', twins))
  await leader.accept('west').connect({ name: 'west' }).send(list('a'), service('a', twins))
  expect(storedRows()).toHaveLength(4)
  await east.send(list())
  expect(storedRows().map(({ peer }) => peer)).toEqual(['west', 'west'])
})

test('a service is withdrawn whatever its spelling, also by a later stream', async () => {
  await connected().send(list('Mail'), service('MAIL', [instance('Mail', 1)]))
  expect(leader.rows()).toEqual(['Mail-1'])
  await leader.connect().send(list())
  expect(leader.rows()).toEqual([])
})

test('an awaited service that the list of a later stream lacks is awaited no longer', async () => {
  await connected().send(list('a'))
  await leader.connect().send(list())
  expect(isAwaited(leader.peering())).toBe(false)
})

test('a service is awaited until its last row is stored, and for as long as it is unreadable', async () => {
  const far = connected()
  await far.send(list('a', 'b'), resource(resourceTypes.service, 'b', Buffer.of(0x0a, 0x7f, 1)))
  const steps: unknown[] = []
  afterEachEntry(() => steps.push([leader.rows().length, leader.peering().awaited]))
  await far.send(service('a', instances('a', 1, 150)))
  expect(steps).toEqual([
    [100, ['a', 'b']],
    [150, ['b']],
  ])
})

test('small services share a log entry, which reports at most 100 arrivals', async () => {
  const names = Array.from({ length: 150 }, (_, at) => `s${at}`)
  const far = connected()
  await far.send(...names.map((name) => service(name, [])))
  const awaited = new Set<number>()
  afterEachEntry(() => awaited.add(leader.peering().awaited.length))
  await far.send(list(...names))
  expect([...awaited]).toEqual([0, 150, 50])
})

test('growing replacements take several log entries, so that each fits into the reserve', async () => {
  const far = connected()
  await far.send(list('a'), service('a', instances('a', 1, 4)))
  const { index } = leader.registry
  await far.send(service('a', instances('a', 1, 4, { Service: { Tags: ['x'.repeat(20_000)] } })))
  expect(leader.registry.index - index).toBe(4)
})

test('a stream that has ended writes no more than the entry that is on its way', async () => {
  const far = connected()
  await far.send(list('a', 'b'))
  const release = leader.holdWrites()
  await far.send(service('a', instances('a', 1, 250)), service('b', instances('b', 1, 1)))
  await far.hangUp()
  release()
  await leader.pass()
  expect(leader.rows()).toHaveLength(100)
})

test('a first list is not stored for a peering that has got another secret meanwhile', async () => {
  const far = connected()
  await far.send({ heartbeat: {} })
  const release = leader.holdWrites()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  // Its pass pauses now, so the leader does not close the link in time.
  leader.update({ exports: [] })
  await leader.pass(0)
  leader.update({ activeHash: 'of another cluster' })
  release()
  await leader.pass(0)
  expect([far.status?.text, leader.peering().isListAwaited, leader.rows()]).toEqual([
    'the peering has changed',
    true,
    [],
  ])
})

test('a stream whose writes keep failing counts as down, and stays open', async () => {
  const far = connected()
  await far.send(list('a'), service('a', []))
  const write = leader.registry.write.bind(leader.registry)
  leader.registry.write = (command) =>
    command.type === 'change-imports' ? Promise.reject(failure('raft.outcome-unknown')) : write(command)
  await far.send(service('a', [instance('a', 1)]))
  await far.stayFor(130_000)
  expect([Object.keys(leader.conditions()), far.status]).toEqual([['peering-down'], undefined])
})

test('additions stop when other records have filled the registry, but replacements do not', async () => {
  const far = connected()
  await far.send(list('a', 'b'), service('a', [instance('a', 1)]))
  leader.usedBytes = leader.quotaBytes = 1_000_000
  await far.send(service('a', [instance('a', 100)]), service('b', [instance('b', 1)]))
  expect(leader.rows()).toEqual(['a-100'])
  expect(leader.conditions()['peering-incomplete']).toContain('import of b: no room for 1 instance')
})

test('the services of one pass cannot pass the quota together', async () => {
  const far = connected()
  await far.send(list('a'), service('a', instances('a', 10, 10)))
  leader.quotaBytes = 4 * 2 * storedBytes()
  await far.send(...['b', 'c'].map((name) => service(name, instances(name, 10, 10))), list('a', 'b', 'c'))
  expect(leader.rows()).toHaveLength(20)
})

test('what the registry has refused is stored when it has room again', async () => {
  const far = connected()
  await far.send(list('a'), service('a', [instance('a', 1)]))
  const write = leader.registry.write.bind(leader.registry)
  leader.registry.write = (command) =>
    command.type === 'change-imports' && command.put.length > 0
      ? Promise.reject(failure('limits.state-quota', { reason: 'full' }))
      : write(command)
  await far.send(service('a', [instance('a', 1, { Service: { Tags: ['new'] } })]))
  leader.registry.write = write
  await leader.pass(6_000)
  expect([storedRows()[0]?.service.tags, leader.conditions()]).toEqual([['new'], {}])
})

test("an address in any of our domains gets the peer's label, in the longest domain that fits", async () => {
  leader = new Leader('-hcl=domain = "example" alt_domain = "alt.example"').accept().lead()
  const at = (number: number, Address: string) => instance('a', number, { Service: { Address } })
  const sent = [at(1, 'x.service.example'), at(2, 'x.service.alt.example')]
  await leader.connect().send(list('a'), service('a', sent))
  expect(storedRows().map((row) => row.service.address)).toEqual([
    'x.service.east.peer.example',
    'x.service.east.peer.alt.example',
  ])
})

test("a new peering deletes its predecessor's rows before its own become visible", async () => {
  await connected().send(list('a'), service('a', instances('a', 1, 150)))
  leader.stop()
  leader.delete()
  // Without the leader's own sweep, which may be slower.
  const stop = leader.accept().links.lead(repeatOn(leader.registry.state, leader.clock))
  const release = leader.holdWrites()
  const visible: number[] = []
  afterEachEntry(() => {
    if (!leader.peering().isListAwaited) visible.push(leader.rows().length)
  })
  await leader.connect().send(list('a'))
  release()
  await leader.pass()
  stop()
  expect(new Set(visible)).toEqual(new Set([0]))
})

test("the services of one pass cannot pass a peer's own part together", async () => {
  await connected().send(list('a'), service('a', instances('a', 10, 20)))
  leader.quotaBytes = 4 * storedBytes()
  const services = ['b', 'c', 'd'].map((name) => service(name, instances(name, 10, 4)))
  await leader
    .accept('west')
    .connect({ name: 'west' })
    .send(...services, list('b', 'c', 'd'))
  expect(leader.rows()).toHaveLength(30)
})

test('a proxy is left out without a problem', async () => {
  await connected().send(list('a'), service('a', [instance('a', 1, { Service: { Kind: 'connect-proxy' } })]))
  expect([leader.rows(), leader.conditions()]).toEqual([[], {}])
})

test('after a costly pass, the next message waits', async () => {
  const far = connected()
  await far.send(list('a'))
  const { clock } = leader
  const nowMs = clock.nowMs.bind(clock)
  // Each step of the next pass takes 10 ms, but reading the stream takes no time.
  const release = leader.holdWrites()
  await far.send(service('a', [instance('a', 1)]))
  await far.send(service('a', [instance('a', 2)]))
  clock.nowMs = () => (clock.advance(10), nowMs())
  release()
  await leader.pass(0)
  clock.nowMs = nowMs
  await far.send(service('a', [instance('a', 3)]))
  expect(leader.rows()).toEqual(['a-2'])
  await leader.pass(2_000)
  expect(leader.rows()).toEqual(['a-3'])
})

test('an unknown field of a service is no problem', async () => {
  const message = Buffer.concat([Buffer.of(0x10, 1), serviceMessage([instance('a', 1)])])
  await connected().send(list('a'), resource(resourceTypes.service, 'a', message))
  expect([leader.rows(), leader.conditions()]).toEqual([['a-1'], {}])
})
