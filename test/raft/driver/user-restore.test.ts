import { expect, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { RestoreStep } from '../../../src/raft/driver/interpreter.ts'
import { UserRestore } from '../../../src/raft/driver/user-restore.ts'

/** The entries in the log, and how to apply the oldest one. */
class Log {
  readonly steps: (number | undefined)[] = []
  readonly #waiting: ((result: unknown) => void)[] = []

  readonly propose = async (data: Buffer): Promise<{ index: number; result: unknown }> => {
    const index = this.steps.push(data[0])
    const result = await new Promise((resolve) => this.#waiting.push(resolve))
    return { index, result }
  }

  /** Applies entries until no more arrive. */
  async apply(resultOf: (step: number) => unknown = () => undefined): Promise<void> {
    for (let done = 0; done < this.steps.length; done++) {
      this.#waiting[done]?.(resultOf(done + 1))
      await new Promise(setImmediate)
    }
  }
}

async function* chunks(count: number, bytes = 5): AsyncGenerator<Buffer> {
  for (let made = 0; made < count; made++) yield Buffer.alloc(bytes)
}

function restoreInto(log: Log): UserRestore {
  return new UserRestore({ propose: log.propose, isLeading: () => true, pause: async () => {} })
}

test('a restore keeps several chunks in flight to avoid a round trip for each, but limits their size', async () => {
  const log = new Log()
  const restored = restoreInto(log).run(chunks(100, 100_000))
  let most = 0
  await log.apply((applied) => {
    most = Math.max(most, log.steps.length - applied)
  })
  expect(await restored).toBe(102)
  expect(log.steps).toEqual([RestoreStep.begin, ...Array(100).fill(RestoreStep.add), RestoreStep.finish])
  expect(most).toBeGreaterThan(3)
  expect(most).toBeLessThan(20)
})

test('an invalid chunk ends the restore, even if others are already in flight', async () => {
  const log = new Log()
  const refused = expect(restoreInto(log).run(chunks(100))).rejects.toThrow('damaged')
  await log.apply((step) => (step === 5 ? new Error('damaged') : undefined))
  await refused
  expect(log.steps).not.toContain(RestoreStep.finish)
  expect(log.steps.at(-1)).toBe(RestoreStep.abandon)
})

test.each([
  { lostAt: 'a chunk', step: 5, code: 'raft.not-leader' },
  { lostAt: 'the last step, which changes the state', step: 102, code: 'raft.outcome-unknown' },
])('a restore whose leader is lost at $lostAt rejects with $code', async ({ step, code }) => {
  const log = new Log()
  const lost = async (data: Buffer): Promise<{ index: number; result: unknown }> => {
    const applied = await log.propose(data)
    if (applied.index === step) throw failure('raft.outcome-unknown')
    return applied
  }
  const restore = new UserRestore({ propose: lost, isLeading: () => false, pause: async () => {} })
  const refused = expect(restore.run(chunks(100))).rejects.toMatchObject({ code })
  await log.apply()
  await refused
})

test('a restore that fails while the majority is stalled is abandoned once, when writes are possible again', async () => {
  const steps: (number | undefined)[] = []
  const pauses: (() => void)[] = []
  let isStalled = true
  const restore = new UserRestore({
    async propose(data) {
      if (isStalled && steps.length > 0) throw failure('raft.cannot-write', { reason: 'stalled' })
      return { index: steps.push(data[0]), result: undefined }
    },
    isLeading: () => true,
    pause: () => new Promise((resolve) => pauses.push(resolve)),
  })
  await expect(restore.run(chunks(1))).rejects.toMatchObject({ code: 'raft.cannot-write' })
  await expect(restore.run(chunks(1))).rejects.toMatchObject({ code: 'raft.cannot-write' })
  isStalled = false
  for (const resume of pauses) resume()
  await new Promise(setImmediate)
  expect(steps).toEqual([RestoreStep.begin, RestoreStep.abandon])
})
