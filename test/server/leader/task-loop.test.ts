import { expect, onTestFinished, test } from 'vitest'
import { failure } from '../../../src/base/failure.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { TaskLoop, type LeaderTask } from '../../../src/server/leader/task-loop.ts'
import { metadataTopic } from '../../../src/state/index.ts'
import { Registry } from '../../state/builders.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function leading(task: Omit<LeaderTask, 'purpose'>) {
  const [registry, clock] = [new Registry(), new ManualClock()]
  const [warnings, passes]: [string[], number[]] = [[], []]
  const log = { ...silentLogger, warn: (sentence: string) => void warnings.push(sentence) }
  const loop = new TaskLoop({ state: registry.store, clock, log })
  const run: LeaderTask['run'] = (cancellation) => {
    passes.push(clock.nowMs())
    return task.run(cancellation)
  }
  const stop = loop.repeat({ ...task, purpose: 'tidy up', run })
  onTestFinished(stop)
  async function pass(ms: number): Promise<void> {
    const endMs = clock.nowMs() + ms
    await new Promise(setImmediate)
    await clock.advanceUntil(() => clock.nowMs() >= endMs, 250)
  }
  const change = () =>
    registry.write({ type: 'set-metadata', key: `initial-token ${registry.index}`, value: 'yes' })
  return { registry, clock, loop, warnings, passes, stop, pass, change }
}

test('a task runs at once, when it is due, and with no timer if nothing is', async () => {
  const due = [1_000, 500]
  const { passes, clock, pass } = leading({ run: async () => due.shift() })
  await pass(5_000)
  expect([passes, clock.pending]).toEqual([[0, 1_000, 1_500], 0])
})

test('changes during a pass or its pause cause one more pass', async () => {
  const first = Promise.withResolvers<void>()
  const { passes, pass, change } = leading({
    topics: [metadataTopic],
    pauseMs: 500,
    run: () => first.promise,
  })
  await pass(0)
  change()
  await pass(1_000)
  first.resolve()
  await pass(250)
  change()
  await pass(5_000)
  expect(passes).toEqual([0, 1_500])
})

test('a task that keeps failing is retried more slowly, warns once, and has a condition until it works', async () => {
  let isBroken = true
  const { loop, warnings, passes, pass } = leading({
    run: () => (isBroken ? Promise.reject(new Error('no room')) : Promise.resolve()),
  })
  await pass(20_000)
  expect(passes).toEqual([0, 250, 750, 1_750, 3_750, 7_750, 12_750, 17_750])
  expect([warnings, loop.conditions()]).toEqual([['could not tidy up; retrying'], []])
  await pass(10_000)
  expect(loop.conditions()).toEqual([
    { code: 'leader-task-failing', message: expect.stringContaining('cannot tidy up: no room') },
  ])
  isBroken = false
  await pass(5_000)
  expect(loop.conditions()).toEqual([])
})

test('a change ends the wait after a failure, but a busy topic does not make the task spin', async () => {
  const { passes, pass, change } = leading({
    topics: [metadataTopic],
    run: () => Promise.reject(new Error('no room')),
  })
  await pass(9_000)
  passes.length = 0
  for (let changes = 0; changes < 20; changes++) {
    change()
    await pass(0)
  }
  await pass(1_000)
  expect(passes).toEqual([9_000, 9_250])
})

test('a lost leadership is no failure of the task', async () => {
  const { loop, warnings, pass } = leading({ run: () => Promise.reject(failure('raft.not-leader')) })
  await pass(40_000)
  expect([warnings, loop.conditions()]).toEqual([[], []])
})

test('a stopped task leaves no timer, subscription or condition', async () => {
  let isSubscribed = true
  const { loop, clock, stop, pass } = leading({
    start: () => () => (isSubscribed = false),
    run: () => Promise.reject(new Error('no room')),
  })
  await pass(40_000)
  stop()
  await pass(0)
  expect([clock.pending, isSubscribed, loop.conditions()]).toEqual([0, false, []])
})
