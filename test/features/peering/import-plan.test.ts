/** How the difference of a service fits into the quota. */
import { expect, test } from 'vitest'
import { runSteps } from '../../../src/base/steps.ts'
import type { ServiceDiff } from '../../../src/features/peering/core/import-diff.ts'
import { commonRoom, ownRoom, planImport } from '../../../src/features/peering/core/import-plan.ts'
import { importQuota } from '../../../src/features/peering/link/quota.ts'
import { recordBytes } from '../../../src/state/usage/footprint.ts'
import { imported } from './reads/imports.ts'
import { Leader } from './world.ts'

const row = imported('a', 1)
const rowBytes = recordBytes(row)
const large = { Tags: ['x'.repeat(1_000)] }

/** Each write as `+ID`, `-ID` and `=STATUS`, with the number of instances that do not fit. */
async function plan(diff: Partial<ServiceDiff>, bytes: number, reserveBytes = 0) {
  const nothing = { added: [], changed: [], removed: [], known: new Map(), skipped: 0, fault: undefined }
  const { writes, unfit } = await runSteps(planImport({ ...nothing, ...diff }, { bytes, reserveBytes }))
  const described = writes.map(({ put, removed, status }) =>
    [
      put && `+${put.service.id}`,
      removed && `-${removed.split('\0').at(-1)}`,
      status && `=${status[1]}`,
    ].join(''),
  )
  return [...described, unfit]
}

test('additions take the room with the healthiest first, and no reserve', async () => {
  const added = [
    imported('a', 1, { status: 'critical' }),
    imported('a', 2, { status: 'warning' }),
    imported('a', 3),
  ]
  expect(await plan({ added }, 2 * rowBytes + 8, Infinity)).toEqual(['+a-3', '+a-2', 1])
})

test('each removal goes with an addition, and the others come last but make room first', async () => {
  const diff = { added: [imported('a', 3, { Service: { Tags: ['new'] } })], removed: [row, imported('a', 2)] }
  expect(await plan(diff, 0)).toEqual(['+a-3-a-1', '-a-2', 0])
})

test('a change needs only what it adds, and may take that from the reserve', async () => {
  const after = imported('a', 1, { Service: large })
  const [diff, growth] = [{ changed: [{ before: row, after }] }, recordBytes(after) - rowBytes]
  expect([await plan(diff, 0, growth), await plan(diff, 0, growth - 1)]).toEqual([
    ['+a-1', 0],
    ['=passing', 1],
  ])
})

test('what does not grow is written although the quota is overdrawn', async () => {
  const changed = [
    { before: row, after: { ...row, status: 'critical' as const } },
    { before: imported('a', 2, { Service: large }), after: imported('a', 2) },
  ]
  expect(await plan({ changed }, -1e9)).toEqual(['=critical', '+a-2', 0])
})

test.each([
  ['its own address', '10.1.1.1', { Service: { ...large, Address: '10.1.1.2' } }, '-a-1'],
  ["its host's address, which it uses", '', { Service: large, Node: { Address: '10.1.1.2' } }, '-a-1'],
  [
    "its host's address alone",
    '10.1.1.1',
    { Service: { ...large, Address: '10.1.1.1' }, Node: { Address: '10.1.1.2' } },
    '=passing',
  ],
])('an instance without room that changes %s: case %#', async (_, Address, options, write) => {
  const change = { before: imported('a', 1, { Service: { Address } }), after: imported('a', 1, options) }
  expect(await plan({ changed: [change] }, 0)).toEqual([write, 1])
})

test.each([
  ['the common room, while that is larger', 100, 1e6, 0, { bytes: 700, reserveBytes: 200 }],
  ['its part, when another has filled the limit', 800, 1e6, 50, { bytes: 150, reserveBytes: 650 }],
  ['no more than the registry has', 800, 20, 50, { bytes: 20, reserveBytes: 780 }],
  ['no more than twice the limit for all', 1_590, 1e6, 50, { bytes: 10, reserveBytes: 0 }],
  ['only replacements, when it has filled the limit itself', 800, 1e6, 800, { bytes: 0, reserveBytes: 100 }],
])('one of four peers gets %s', (_, importedBytes, freeBytes, ownBytes, room) => {
  const usage = { limitBytes: 800, importedBytes, freeBytes }
  expect(ownRoom(usage, { ownBytes, peers: 4 })).toEqual(room)
  expect(commonRoom(usage).reserveBytes).toBe(100)
})

test.each([
  [300, 0, 90],
  [0, 950, 40],
  [500, 0, -10],
])('with %i bytes used in dev and %i in all, the imports of dev have %i free', (inDev, inAll, freeBytes) => {
  const { state } = new Leader().registry
  const usageOf = (name: string) =>
    name === 'dev'
      ? { state, usedBytes: inDev, limitBytes: 400 }
      : { state, usedBytes: inAll, limitBytes: 1_000 }
  const quota = importQuota({ state, namespace: 'dev' }, { usageOf })
  expect(quota.usageAfter(10)).toEqual({ limitBytes: 100, importedBytes: 10, freeBytes })
})
