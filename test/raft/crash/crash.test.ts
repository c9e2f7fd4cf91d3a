/**
 * `CRASH_STATES=20000 npm test -- unit test/raft/crash` tries that many states after a power loss, and `CRASH_SEED`
 * chooses others. The tests are skipped without `strace` (apt-get install strace).
 */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { isFailure } from '../../../src/base/failure.ts'
import { seededRandom } from '../../../src/base/random.ts'
import type { Entry } from '../../../src/raft/core/types.ts'
import { memoryFolder } from '../../support/memory-folder.ts'
import { entriesFrom } from '../store/log-entries.ts'
import { afterKill, afterPowerLoss, writeTo } from './power-loss.ts'
import { canRecord, record, type Operation } from './recording.ts'
import { entryBytes, storesIn, type Mark } from './workload.ts'
import { isFull } from '../../support/full.ts'

const states = Number(process.env['CRASH_STATES'] ?? (isFull ? 500 : 100))
const seed = Number(process.env['CRASH_SEED'] ?? 1)
/** Ends a test that hangs. Normally it takes seconds. */
const timeout = 3_600_000

const nothing: Mark = { hard: { term: 0, votedFor: undefined }, firstIndex: 1, terms: [], snapshot: 0 }
let home: string
let operations: Operation[]

/** What had been acknowledged when the power failed, and what was being written. */
function marksAround(count: number): { readonly before: Mark; readonly after: Mark } {
  const markOf = (operation: Operation | undefined) =>
    operation?.kind === 'line' ? (JSON.parse(operation.text) as Mark) : undefined
  const before = markOf(operations.slice(0, count).findLast(({ kind }) => kind === 'line')) ?? nothing
  return { before, after: markOf(operations.slice(count).find(({ kind }) => kind === 'line')) ?? before }
}

/** Opens what the crash left, and compares it. */
async function check(count: number, names: ReturnType<typeof afterKill>): Promise<void> {
  const folder = join(home, 'state')
  rmSync(folder, { recursive: true, force: true })
  writeTo(folder, names)
  const { log, snapshots } = storesIn(folder)
  const { before, after } = marksAround(count)
  const stored = await log.open().catch((error: unknown) => {
    // LevelDB does not sync the first file of a new folder.
    if (before === nothing && isFailure(error, 'raft.log-unusable')) return undefined
    throw error
  })
  if (!stored) return
  const { hard, firstIndex, lastIndex } = stored
  const snapshot = (await snapshots.newest())?.index ?? 0
  const entries = await log.read(firstIndex, Number.MAX_SAFE_INTEGER)
  await log.close()
  expect([before.snapshot, after.snapshot]).toContain(snapshot)
  expect(firstIndex - 1, 'the log starts where the snapshot ends, or earlier').toBeLessThanOrEqual(snapshot)
  expect([before.firstIndex, after.firstIndex]).toContain(firstIndex)
  const last = ({ firstIndex: first, terms }: Mark) => first + terms.length - 1
  const hasEntriesOf = (mark: Mark): boolean => {
    const terms = mark.terms.slice(Math.max(0, firstIndex - mark.firstIndex))
    const content = entriesFrom(lastIndex - terms.length + 1, terms, entryBytes)
    return (
      lastIndex === last(mark) &&
      content.every((entry, place) => isSame(entry, entries.at(place - terms.length)))
    )
  }
  expect(hasEntriesOf(before) || hasEntriesOf(after), `the entries up to ${lastIndex}`).toBe(true)
  // Term and vote have a file of their own, so they may be there without their entries, but not the other way round.
  expect(hasEntriesOf(before) ? [before.hard, after.hard] : [after.hard]).toContainEqual(hard)
}

function isSame(one: Entry, other: Entry | undefined): boolean {
  return one.index === other?.index && one.term === other.term && one.data.equals(other.data)
}

describe.skipIf(!canRecord())('the log and its snapshots', () => {
  beforeAll(() => {
    home = memoryFolder('raft-crash-')
    const program = join(import.meta.dirname, 'workload.ts')
    operations = record([program], { folder: join(home, 'recorded'), scratch: home })
  })
  afterAll(() => rmSync(home, { recursive: true, force: true }))

  test(
    'after being killed at any moment, a server finds everything acknowledged and nothing incomplete',
    { timeout },
    async () => {
      expect(operations.filter(({ kind }) => kind === 'sync').length).toBeGreaterThan(20)
      for (let count = 0; count <= operations.length; count++) {
        await check(count, afterKill(operations, count)).catch((error: unknown) => {
          throw new Error(`killed after ${count} operations`, { cause: error })
        })
      }
    },
  )

  test(
    'after a power loss it does too, whichever unsynced writes reached the disk',
    { timeout },
    async () => {
      for (let state = seed; state < seed + states; state++) {
        const random = seededRandom(state)
        const count = random.below(operations.length + 1)
        await check(count, afterPowerLoss(operations, count, random)).catch((error: unknown) => {
          throw new Error(
            `power lost after ${count} operations; repeat with CRASH_STATES=1 CRASH_SEED=${state}`,
            { cause: error },
          )
        })
      }
    },
  )
})
