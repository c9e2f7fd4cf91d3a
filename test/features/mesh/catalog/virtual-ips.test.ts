/** From format level 10, a virtual IP never changes its owner. */
import * as fc from 'fast-check'
import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { Conversion } from '../../../../src/archive/consul/index.ts'
import { inConsulFormat } from '../../../../src/archive/consul/to-consul.ts'
import { addressOf, hashedOffset, virtualIps } from '../../../../src/features/mesh/virtual-ips.ts'
import type { Command, StateStore } from '../../../../src/state/index.ts'
import { ruleLevels } from '../../../../src/state/rule-levels.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { allTables, newStore } from '../../../support/new-store.ts'
import { deleteEntry, deregister, linking, native, plain, putEntry, register, sidecarOf } from './world.ts'

const raise = (level: number): Command => ({ type: 'raise-format-level', level })
const counting = raise(ruleLevels.transparentProxies - 1)
const hashing = raise(ruleLevels.transparentProxies)

function storeAfter(...commands: readonly Command[]): StateStore {
  const store = newStore()
  for (const command of commands) apply(store, command)
  return store
}

const apply = (store: StateStore, command: Command): unknown => store.apply(store.applied + 2, command)

function addressesIn(store: StateStore): Record<string, string> {
  const rows = store.table(virtualIps).rows().all()
  return Object.fromEntries(rows.map((row) => [row.service.name.toLowerCase(), addressOf(row)]))
}

function restored(chunks: readonly Buffer[], position: number): StateStore {
  const store = newStore()
  const restore = store.restore()
  for (const chunk of chunks) restore.add(chunk)
  restore.finish(position)
  return store
}

/** As a user's restore does it: the leader adapts the backup to its own state first. */
function restoredInto(store: StateStore, backup: StateStore): StateStore {
  const adoption = store.adoption(store.applied, { restore: { time: 1, author: undefined } })
  const chunks = [...backup.snapshot()].flatMap((chunk) => [...adoption.add(chunk)])
  adoption.end()
  return restored(chunks, store.applied + 1)
}

test('the hash is part of the format, and ignores case', () => {
  const store = storeAfter(hashing, register(native('API')), register(sidecarOf('db')))
  expect(addressesIn(store)).toEqual({ api: '240.178.44.185', db: '240.180.110.5' })
})

test('in old logs, a new name takes the lowest free address', () => {
  const joining = (...names: string[]) => names.map((name) => register(native(name)))
  const freeing = [deregister('b'), deregister('a')]
  const store = storeAfter(counting, ...joining('a', 'b', 'c'), ...freeing, ...joining('d', 'e', 'f'))
  expect(addressesIn(store)).toEqual({ c: '240.0.0.3', d: '240.0.0.1', e: '240.0.0.2', f: '240.0.0.4' })
})

test('a counted address outlasts its service, and a hashed one leaves nothing behind', () => {
  const early = [counting, register(native('old')), register(native('gone')), deregister('gone')]
  const store = storeAfter(...early, hashing, register(native('api')), deregister('old'), deregister('api'))
  expect(addressesIn(store)).toEqual({ old: '240.0.0.1' })
})

test('a restored name whose address has another owner by now gets a hash', () => {
  const early = [counting, register(native('web')), register(native('db'))]
  const store = storeAfter(...early, deregister('db'), register(native('api')), hashing)
  expect(addressesIn(store)).toEqual({ web: '240.0.0.1', api: '240.0.0.2' })
  expect(addressesIn(restoredInto(store, storeAfter(...early)))).toEqual({
    web: '240.0.0.1',
    db: '240.180.110.5',
  })
})

test('the table has the topics of release 0.10.0, because snapshots list them', () => {
  const table = storeAfter(counting).table(virtualIps)
  const topics = [table.all(), table.get('/API'), table.where('offset', '1')].flatMap((query) => query.topics)
  expect(topics).toEqual(['table:virtual IP', 'table:virtual IP//api', 'table:virtual IP'])
})

function converted(theirs: Buffer): Buffer[] {
  const conversion = new Conversion(
    allTables,
    (text) => hash('sha256', text, 'base64'),
    () => {},
  )
  return [...conversion.add(theirs), ...conversion.end()]
}

/** A server that has restored a Consul snapshot with `api` and `db`, after `edit` has changed its bytes. */
function migrated(edit: (snapshot: Buffer) => Buffer) {
  const ours = storeAfter(counting, register(native('api')), register(native('db')))
  const theirs = edit(Buffer.concat([...inConsulFormat(allTables, ours.snapshot(), 'dc1')]))
  const { api, registry } = registryWorld()
  while (registry.state.applied < ours.applied) registry.apply(hashing)
  const restore = registry.state.restore()
  for (const chunk of converted(theirs)) restore.add(chunk)
  restore.finish(registry.state.applied)
  registry.apply(hashing)
  const list = async () => (await ask(api, 'GET /v1/internal/mesh/upstreams/web?default-policy=allow')).json
  return { registry, list }
}

function replaced(bytes: Buffer, from: string, to: string): Buffer {
  const text = bytes.toString('latin1')
  expect(text).toContain(from)
  return Buffer.from(text.replace(from, to), 'latin1')
}

const meshOfOldConsul = [
  register(sidecarOf('api')),
  register(plain('outside')),
  putEntry('service-defaults', 'API'),
  putEntry('service-resolver', 'db'),
  putEntry('service-intentions', '*', { Sources: [{ Name: 'web', Action: 'deny' }] }),
  linking('out', 'legacy', '*'),
]

/** The same mesh as Consul 1.12 saves it, which is without virtual IPs. */
function savedByOldConsul(): StateStore {
  const ours = storeAfter(counting, ...meshOfOldConsul)
  const theirs = Buffer.concat([...inConsulFormat(allTables, ours.snapshot(), 'dc1', 12)])
  return restored(converted(theirs), ours.applied)
}

test('the names of an old Consul get no address in a restore, but with their next entry', () => {
  const store = restoredInto(storeAfter(hashing), savedByOldConsul())
  expect(addressesIn(store)).toEqual({})
  apply(store, putEntry('service-intentions', 'api', { Sources: [{ Name: 'web', Action: 'allow' }] }))
  expect(addressesIn(store)).toEqual({ api: '240.178.44.185' })
})

test('a service that Consul imported from a peer is never listed', async () => {
  const { list } = migrated((snapshot) => replaced(snapshot, '\xa4Peer\xa0', '\xa4Peer\xa4west'))
  expect(await list()).toMatchObject([{ Name: 'db' }])
})

test('an address that Consul gave to two names loads, leads nowhere, and heals when one name returns', async () => {
  const { registry, list } = migrated((snapshot) =>
    replaced(snapshot, '\xff\xff\0\0\0\x02', '\xff\xff\0\0\0\x01'),
  )
  expect(await list()).toMatchObject([{ Address: '' }, { Address: '' }])
  for (const command of [deregister('db'), register(native('db'))]) registry.apply(command)
  expect(await list()).toMatchObject([{ Address: '240.0.0.1' }, { Address: '240.180.110.5' }])
})

/** Two names with the same first hash. Among 8 million addresses, a few thousand names are enough. */
function collision(): readonly [string, string] {
  const seen = new Map<number, string>()
  for (let at = 0; ; at++) {
    const name = `service-${at}`
    const other = seen.get(hashedOffset(name, 0))
    if (other) return [other, name]
    seen.set(hashedOffset(name, 0), name)
  }
}

const [first, second] = collision()

test('after a collision, each name keeps its address, in whichever order they return', () => {
  const store = storeAfter(hashing, register(native(first)), register(native(second)))
  const before = addressesIn(store)
  expect(before).toEqual({
    [first]: addressOf({ offset: hashedOffset(first, 0) }),
    [second]: addressOf({ offset: hashedOffset(second, 1) }),
  })
  const changes = [deregister(first), deregister(second), register(native(second)), register(native(first))]
  for (const command of changes) apply(store, command)
  expect(addressesIn(store)).toEqual(before)
})

test('a restore does not give a name the hash that its rival has by now', () => {
  const store = storeAfter(hashing, register(native(second)))
  const after = restoredInto(store, storeAfter(hashing, register(native(first))))
  expect(addressesIn(after)).toEqual({ [first]: addressOf({ offset: hashedOffset(first, 1) }) })
})

const name = fc.constantFrom('web', 'Web', 'db', 'api', 'cache', first, second)
const anyCommand: fc.Arbitrary<Command> = fc.oneof(
  name.map((each) => register(plain(each))),
  name.map((each) => register(native(each))),
  name.map((each) => register(sidecarOf(each))),
  name.map((each) => putEntry('service-defaults', each)),
  name.map((each) => linking('out', each)),
  name.map((each) => deregister(each)),
  name.map((each) => deregister(`${each}-proxy`)),
  name.map((each) => deleteEntry('service-defaults', each)),
  fc.constantFrom(deregister(''), deleteEntry('terminating-gateway', 'out')),
)
type Step = Command | 'save' | 'restore' | 'restore from before the rise'
const stepsWith = (...others: readonly Step[]): fc.Arbitrary<Step[]> =>
  fc.array(fc.oneof({ weight: 9, arbitrary: anyCommand }, fc.constantFrom(...others)), {
    minLength: 20,
    maxLength: 60,
  })
const beforeRise = fc.array(anyCommand, { maxLength: 15 })

/** The address of each name after the rise, and after each step. The old backup is taken between `earliest` and `early`. */
function history(
  earliest: readonly Command[],
  early: readonly Command[],
  late: readonly Step[],
): Record<string, string>[] {
  const oldBackup = storeAfter(counting, ...earliest)
  // The two names meet at once. A name that first appears while its rival is absent would take the address.
  let store = storeAfter(
    counting,
    ...earliest,
    ...early,
    hashing,
    register(native(first)),
    register(native(second)),
  )
  let backup = store
  return ['save' as const, ...late].map((each) => {
    if (each === 'save') backup = restored([...store.snapshot()], store.applied)
    else if (each === 'restore') store = restoredInto(store, backup)
    else if (each === 'restore from before the rise') store = restoredInto(store, oldBackup)
    else apply(store, each)
    return addressesIn(store)
  })
}

type Pair = readonly [name: string, address: string]
const pairsIn = (states: readonly Record<string, string>[]): Pair[] =>
  states.flatMap((each) => Object.entries(each))
const flipped = ([owner, address]: Pair): Pair => [address, owner]

/** The left sides that appear with more than one right side. */
function ambiguous(pairs: readonly Pair[]): string[] {
  const groups = [...Map.groupBy(pairs, ([left]) => left)]
  return groups.filter(([, all]) => new Set(all.map(([, right]) => right)).size > 1).map(([left]) => left)
}

test('from the rise on, no name changes its address and no address its name, whatever is deleted or restored from then', async () => {
  const property = fc.property(beforeRise, stepsWith('save', 'restore'), (early, late) => {
    const pairs = pairsIn(history([], early, late))
    expect([ambiguous(pairs), ambiguous(pairs.map(flipped))]).toEqual([[], []])
  })
  await fc.assert(property, { seed: 158, numRuns: 60 })
})

/** Between the old backup and the rise, counted addresses change their owners. */
const reshuffle = fc.tuple(fc.constantFrom([], [deregister('')]), beforeRise).map((parts) => parts.flat())

test('with any number of restores from before the rise, no step hands an address that is in use to another name', async () => {
  const steps = stepsWith('save', 'restore', 'restore from before the rise')
  const property = fc.property(beforeRise, reshuffle, steps, (earliest, early, late) => {
    const states = history(earliest, early, late)
    for (const at of states.keys())
      expect(ambiguous(pairsIn(states.slice(at, at + 2)).map(flipped))).toEqual([])
  })
  await fc.assert(property, { seed: 158, numRuns: 60 })
})

test('with one restore from before the rise, no address ever changes its name, unless two hashes collide', async () => {
  const steps = stepsWith('save', 'restore')
  // The old backup lacks the row that keeps the two names apart.
  const contested = addressOf({ offset: hashedOffset(first, 0) })
  const property = fc.property(beforeRise, reshuffle, steps, steps, (earliest, early, before, after) => {
    const pairs = pairsIn(history(earliest, early, [...before, 'restore from before the rise', ...after]))
    expect(ambiguous(pairs.map(flipped)).filter((address) => address !== contested)).toEqual([])
  })
  await fc.assert(property, { seed: 158, numRuns: 60 })
})

test('a second restore from before the rise gives a name the address that the first has taken from another', () => {
  const twice = ['restore from before the rise', 'restore from before the rise'] as const
  expect(history([register(native('db'))], [deregister('db'), register(native('api'))], twice)).toMatchObject(
    [{ api: '240.0.0.1' }, { db: '240.180.110.5' }, { db: '240.0.0.1' }],
  )
})
