import { expect, test } from 'vitest'
import {
  fairSemaphore,
  filterInSteps,
  forEachInSteps,
  runSteps,
  TimeSlice,
  type Steps,
} from '../../src/base/steps.ts'

/** Each step uses up a slice. */
function* slowSteps(count: number, onStep: () => void = () => {}): Steps<string> {
  for (let step = 0; step < count; step++) {
    const slice = new TimeSlice()
    while (!slice.isUsedUp);
    onStep()
    yield
  }
  return 'done'
}

test('work that never pauses returns its result at once', () => {
  expect(runSteps(slowSteps(0))).toBe('done')
  expect(filterInSteps([1], () => false)).toEqual([])
})

test('short work pauses when its time is used up', async () => {
  let steps = 0
  const result = runSteps(
    slowSteps(3, () => steps++),
    3,
  )
  expect(steps).toBe(1)
  expect(await result).toBe('done')
})

test('long work waits for its first turn, and then takes many steps in each', async () => {
  let [visited, turns] = [0, 0]
  const items = Array.from({ length: 5_000 }, (_, at) => at)
  const done = forEachInSteps(items, () => visited++)
  expect(visited).toBe(1)
  for (; visited < items.length; turns++) await new Promise((resolve) => setImmediate(resolve))
  await done
  expect(turns).toBeLessThan(items.length / 10)
})

test('only one piece of work continues in each turn, and they alternate', async () => {
  const order: string[] = []
  const all = ['a', 'b'].map(async (name) => runSteps(slowSteps(3, () => order.push(name))))
  await new Promise((resolve) => setImmediate(resolve))
  expect(order.join('')).toBe('aba')
  await Promise.all(all)
  expect(order.join('')).toBe('ababab')
})

test('an error after a pause reaches the caller, and other work goes on', async () => {
  let steps = 0
  const failing = runSteps(
    slowSteps(3, () => {
      if (++steps === 2) throw new Error('broken')
    }),
  )
  const other = runSteps(slowSteps(3))
  await expect(failing).rejects.toThrow('broken')
  expect(await other).toBe('done')
})

test('a filter that keeps everything returns the same list', async () => {
  const items = Array.from({ length: 2_000 }, (_, at) => at)
  expect(await filterInSteps(items, () => true)).toBe(items)
  expect(await filterInSteps(items, (item) => item % 1_000 === 0)).toEqual([0, 1_000])
})

test('background work gets its share of a long turn', async () => {
  let nowMs = 0
  const soon = (run: () => void): void => {
    nowMs += 100
    run()
  }
  const slice = new TimeSlice({ nowMs: () => nowMs, soon }, 1 / 4)
  await slice.renew()
  nowMs += 24
  expect(slice.isUsedUp).toBe(false)
  nowMs += 1
  expect(slice.isUsedUp).toBe(true)
})

test('the jobs of one owner keep their order, also after one has failed', async () => {
  const [inTurn, events] = [fairSemaphore(), new Array<string>()]
  const job = (name: string) => async (): Promise<string> => {
    events.push(`${name} begins`)
    await runSteps([undefined, undefined].values())
    events.push(`${name} ends`)
    if (name === 'a') throw new Error('failed')
    return name
  }
  const results = await Promise.allSettled([inTurn('', job('a')), inTurn('', job('b'))])
  expect(results).toMatchObject([{ status: 'rejected' }, { value: 'b' }])
  expect(events).toEqual(['a begins', 'a ends', 'b begins', 'b ends'])
})

test('three owners work at a time, and take turns with the others', async () => {
  const [inTurn, begun] = [fairSemaphore(), new Array<string>()]
  let [running, most] = [0, 0]
  const job = async (owner: string): Promise<void> => {
    begun.push(owner)
    most = Math.max(most, ++running)
    await runSteps([undefined, undefined].values())
    running--
  }
  await Promise.all(Array.from('aaabcde', (owner) => inTurn(owner, () => job(owner))))
  expect([begun.join(''), most]).toEqual(['abcdeaa', 3])
})
