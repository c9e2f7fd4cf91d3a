/** The commands of peering, and the stored timers. */
import { describe, expect, test } from 'vitest'
import { configEntry } from '../../../src/features/mesh/entries/entry.ts'
import { nextStatus, terminated } from '../../../src/features/peering/core/status.ts'
import { importKey, type ChangeImports } from '../../../src/features/peering/state/imports.ts'
import {
  isAwaited,
  peeringTable,
  type ChangePeering,
  type Peering,
} from '../../../src/features/peering/state/peerings.ts'
import type { Command } from '../../../src/state/index.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

const running = () =>
  new Leader()
    .accept('east', { sharedNames: ['own'], isListAwaited: false })
    .accept('west', { sharedNames: ['taken'] })

function changeOf(leader: Leader, fields: Partial<ChangePeering>): ChangePeering {
  return { type: 'change-peering', verb: 'update', name: 'east', id: leader.peering().id, ...fields }
}

function importsOf(leader: Leader, fields: Partial<ChangeImports>): ChangeImports {
  const nothing = { put: [], removed: [], isReplacement: false, arrived: [] }
  return { type: 'change-imports', name: 'east', id: leader.peering().id, ...nothing, ...fields }
}

test.each<[Partial<ChangePeering>, boolean]>([
  [{ expected: { state: 'PENDING', activeHash: 'hash' } }, true],
  [{ expected: { state: 'PENDING', activeHash: 'other' } }, false],
  [{ id: 'former' }, false],
  [{ id: 'former', verb: 'delete' }, false],
  [{ verb: 'create' }, false],
  [{ name: 'absent' }, false],
  [{ patch: { sharedNames: ['own', 'free'] } }, true],
  [{ patch: { sharedNames: ['free', 'taken'] } }, false],
])('the change %j is applied: %s', (fields, done) => {
  const leader = running()
  const before = leader.peering()
  const { result } = leader.registry.apply(changeOf(leader, { patch: { datacenter: 'new' }, ...fields }))
  expect([result, leader.peering() !== before]).toEqual([{ done }, done])
})

test('a full registry still takes states, secrets and replacements, but no names or additions', () => {
  const leader = running()
  const patches = [
    { state: 'FAILING' },
    { streamSecret: 's', exports: [] },
    { exports: ['a'] },
    { sharedNames: ['a'] },
  ] as const
  const commands = [
    ...patches.map((patch) => changeOf(leader, { patch })),
    ...[true, false].map((isReplacement) => importsOf(leader, { isReplacement })),
  ]
  const { schema } = leader.registry.state
  expect(commands.map((command) => schema.mayUseReserve(command))).toEqual([
    true,
    true,
    false,
    false,
    true,
    false,
  ])
})

test('names and rows count as growth, but deletions and changes of health do not', () => {
  const leader = running()
  const row = imported('a', 1)
  const commands = [
    changeOf(leader, { patch: { exports: ['x'.repeat(200)] } }),
    importsOf(leader, { put: [row] }),
    changeOf(leader, { verb: 'delete', patch: { exports: ['x'.repeat(200)] } }),
    importsOf(leader, { statuses: [[importKey(row), 'critical']] }),
  ]
  expect(commands.map((command) => leader.registry.state.growth(command, 0) > 0)).toEqual([
    true,
    true,
    false,
    false,
  ])
})

test('a late sweep deletes no visible row, and a late change of health creates none', () => {
  const leader = running()
  const [stored, absent] = [imported('a', 1), imported('a', 2)]
  leader.registry.apply(importsOf(leader, { put: [stored], statuses: [[importKey(absent), 'critical']] }))
  leader.registry.apply({ type: 'sweep-imports', keys: [stored, absent].map(importKey) })
  expect(leader.rows()).toEqual(['a-1'])
})

test('a terminated peering takes no rows', () => {
  const leader = running()
  leader.update(terminated(leader.peering(), 1))
  leader.registry.apply(importsOf(leader, { put: [imported('a', 1)] }))
  expect(leader.rows()).toEqual([])
})

test.each<[Partial<Peering>, boolean[]]>([
  [{ isListAwaited: true }, [true, true, true]],
  [{ awaited: ['a'] }, [true, true, false]],
  [{}, [false, false, false]],
  [{ isListAwaited: true, state: 'TERMINATED' }, [false, false, false]],
])('with %j, anything, A and b are awaited: %j', (fields, expected) => {
  const peering = { ...running().peering(), ...fields }
  expect([undefined, 'A', 'b'].map((name) => isAwaited(peering, name))).toEqual(expected)
})

test('changes of peerings conflict with a restore, and those of the exports do if there are peerings', () => {
  const exported = configEntry.fromJson({ Kind: 'exported-services', Name: 'default' })
  const other = configEntry.fromJson({ Kind: 'service-defaults', Name: 'a' })
  const commands = [
    changeOf(running(), {}),
    { type: 'change-entries', changes: [{ put: other }, { put: exported }] },
    { type: 'change-gateway-entries', changes: [{ delete: exported }] },
    { type: 'change-entries', changes: [{ put: other }] },
    { type: 'sweep-imports', keys: [] },
  ] as Command[]
  const conflictsWith = (count: number) =>
    commands.map((each) => peeringTable.conflictsWithRestore?.(each, count))
  expect([conflictsWith(1), conflictsWith(0)]).toEqual([
    [true, true, true, false, false],
    [true, false, false, false, false],
  ])
})

describe('the timer of peering-down', () => {
  const nowMs = 100_000
  const [young, old] = [
    { ageMs: 59_999, isApplied: true },
    { ageMs: 60_000, isApplied: true },
  ]

  test.each([
    ['starts when the stream is lost', 'ACTIVE', 0, undefined, nowMs, false],
    ['runs for a minute', 'FAILING', 40_001, undefined, 40_001, false],
    ['then runs out', 'FAILING', 40_000, undefined, 40_000, true],
    ['does not run out during a young stream', 'FAILING', 1, young, 1, false],
    ['does not start with a young stream', 'PENDING', 0, young, 0, false],
    ['is reset by an old stream', 'ACTIVE', 1, old, 0, false],
    [
      'starts with an old stream that is not applied',
      'ACTIVE',
      0,
      { ...old, isApplied: false },
      nowMs,
      false,
    ],
    ['waits for a new token to be used', 'PENDING', 1, undefined, 1, false],
  ] as const)('%s', (_, state, sinceMs, stream, downSinceMs, isDown) => {
    const before = { state, stateSinceMs: 1, downSinceMs: sinceMs, isDown: false }
    expect(nextStatus(before, stream, nowMs, 0)).toMatchObject({ downSinceMs, isDown })
  })

  test.each([
    ['30 s', 30_000, 4, {}, true],
    ['more than 30 s', 30_001, 0, {}, false],
    ['the sixth in a row', 1, 5, {}, false],
    ['a link that is down', 1, 0, { isDown: true }, false],
    ['a stream that is not applied', 1, 0, { isApplied: false }, false],
  ])('after a break, with %s: case %#', (_, breakMs, shortStreams, fields, isReset) => {
    const before = {
      state: 'FAILING',
      stateSinceMs: 1,
      downSinceMs: nowMs - breakMs,
      isDown: false,
      ...fields,
    } as const
    const { downSinceMs } = nextStatus(before, { ageMs: 0, isApplied: true, ...fields }, nowMs, shortStreams)
    expect(downSinceMs).toBe(isReset ? 0 : before.downSinceMs)
  })

  test('keeps its start when the peering is terminated', () => {
    const after = (downSinceMs: number) => terminated({ ...running().peering(), downSinceMs }, nowMs)
    expect([after(7), after(0)]).toMatchObject(
      [7, nowMs].map((downSinceMs) => ({ downSinceMs, stateSinceMs: nowMs })),
    )
  })
})
