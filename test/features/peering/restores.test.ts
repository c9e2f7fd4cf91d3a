/** What a restore does to peerings, their imports and the entry with the exports. */
import { expect, test } from 'vitest'
import { configEntry } from '../../../src/features/mesh/entries/entry.ts'
import { exportsOf } from '../../../src/features/peering/core/exports.ts'
import type { Command } from '../../../src/state/index.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

function put(leader: Leader, peer: string, number: number): void {
  const { name, id } = leader.peering(peer)
  const rows = [imported('a', number, { peer })]
  leader.registry.apply({
    type: 'change-imports',
    name,
    id,
    put: rows,
    removed: [],
    isReplacement: false,
    arrived: [],
  })
}

function exporting({ registry }: Leader, Name: string): void {
  const entry = configEntry.fromJson({
    Kind: 'exported-services',
    Name: 'default',
    Services: [{ Name, Consumers: [{ Peer: 'east' }] }],
  })
  registry.apply({ type: 'change-entries', changes: [{ put: entry }], countMax: 10 } as Command)
}

const backupOf = ({ registry }: Leader): Buffer[] => [...registry.state.snapshot()]

async function restore({ registry }: Leader, backup: readonly Buffer[]): Promise<void> {
  const adoption = registry.state.adoption(registry.index, { restore: { time: 2_000, author: undefined } })
  const adopted = backup.flatMap((chunk) => [...adoption.add(chunk)])
  adoption.end()
  await registry.restore(ReadableStream.from(adopted))
}

const running = { state: 'ACTIVE', isListAwaited: false } as const
const exportedBy = ({ registry }: Leader) => exportsOf(registry.state, 'east', true).names

test('a copy gets the imports and the lists, but no secret', async () => {
  const dialer = { peerId: 'far', streamSecret: 'secret', privateKey: '', activeHash: '' }
  const prod = new Leader()
    .accept('east', { ...running, ...dialer, sharedNames: ['a'], exports: ['b'] })
    .accept('west', running)
  put(prod, 'east', 1)
  exporting(prod, 'c')
  const copy = new Leader()
  await restore(copy, backupOf(prod))
  const { id } = prod.peering()
  expect(copy.peering()).toMatchObject({
    id,
    peerId: 'far',
    state: 'FAILING',
    isDown: true,
    downSinceMs: 2_000_000,
    sharedNames: ['a'],
    streamSecret: '',
  })
  expect(copy.peering('west')).toMatchObject({ privateKey: '', activeHash: '' })
  expect([copy.rows(), exportedBy(copy)]).toEqual([['a-1'], ['b', 'c']])
})

test('an existing peering keeps its record, its imports, its shared names and the entry', async () => {
  const leader = new Leader().accept('east', running).accept('gone', { ...running, sharedNames: ['a', 'b'] })
  put(leader, 'east', 1)
  put(leader, 'gone', 7)
  exporting(leader, 'revoked')
  const backup = backupOf(leader)
  leader.registry.apply({
    type: 'change-peering',
    verb: 'delete',
    name: 'gone',
    id: leader.peering('gone').id,
  })
  leader.update({ sharedNames: ['a'] })
  put(leader, 'east', 2)
  exporting(leader, 'newer')
  const before = leader.peering()
  await restore(leader, backup)
  expect([leader.peering(), leader.peering('gone').sharedNames]).toEqual([before, ['b']])
  expect([leader.rows(), exportedBy(leader)]).toEqual([['a-1', 'a-2', 'a-7'], ['newer']])
})

test('a deleted entry stays deleted while a peering runs', async () => {
  const old = new Leader()
  exporting(old, 'revoked')
  const leader = new Leader().accept()
  await restore(leader, backupOf(old))
  expect(exportedBy(leader)).toEqual([])
})

test('without peerings, a restore leaves no trace of their tables', async () => {
  const leader = new Leader()
  const { registry } = leader
  const topics: unknown[] = []
  await restore(leader, backupOf(leader))
  const reading = registry.state.adoption(registry.index, { onRecord: (_, body) => topics.push(body) })
  for (const chunk of backupOf(leader)) reading.add(chunk)
  expect(JSON.stringify(topics)).toMatch(/table:/)
  expect(JSON.stringify(topics)).not.toMatch(/peering|imported/)
})

test('a terminated peering returns as terminated', async () => {
  const copy = new Leader()
  await restore(copy, backupOf(new Leader().accept('east', { state: 'TERMINATED', stateSinceMs: 7 })))
  expect(copy.peering()).toMatchObject({ state: 'TERMINATED', stateSinceMs: 7 })
})

test('an import keeps its newer health', async () => {
  const leader = new Leader().accept('east', running)
  put(leader, 'east', 1)
  const backup = backupOf(leader)
  const rows = {
    put: [imported('a', 1, { status: 'critical' })],
    removed: [],
    isReplacement: false,
    arrived: [],
  }
  leader.registry.apply({ type: 'change-imports', name: 'east', id: leader.peering().id, ...rows })
  await restore(leader, backup)
  expect(leader.rows()).toEqual(['a-1:critical'])
})

test('a listed name is restored as listed', async () => {
  const [prod, copy] = [new Leader(), new Leader()]
  prod.accept('east', { ...running, sharedNames: ['a'], listedNames: ['a'] })
  put(prod, 'east', 1)
  await restore(copy, backupOf(prod))
  expect([copy.peering().sharedNames, copy.peering().listedNames]).toEqual([['a'], ['a']])
  expect([...copy.registry.state.discoveredLists.services().run().value.keys()]).toEqual(['a'])
})
