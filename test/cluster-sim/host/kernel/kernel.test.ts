import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { BusyLoop, NotSimulated } from '../errors.ts'
import { requireShared } from '../modules/require.ts'
import { SampleProcess, simulated } from '../sample-process.ts'
import { simulate } from '../simulate.ts'
import type { World } from '../world.ts'

const processIn = (world: World, address = '10.0.0.1'): SampleProcess =>
  new SampleProcess(world.addMachine(address))

function orderOfCallbacks(): Promise<string[]> {
  const order: string[] = []
  const note = (name: string) => (): void => void order.push(name)
  const { promise, resolve } = Promise.withResolvers<string[]>()
  const startTimers = (): void => {
    order.push('immediate')
    clearTimeout(setTimeout(note('cleared timer'), 5))
    setTimeout(() => {
      order.push('first timer')
      void Promise.resolve().then(note('its promise'))
    }, 10)
    setTimeout(() => resolve([...order, 'second timer']), 10)
  }
  setTimeout(() => {
    setImmediate(startTimers)
    queueMicrotask(() => {
      process.nextTick(note('tick of a microtask'))
      queueMicrotask(note('microtask of a microtask'))
    })
    process.nextTick(note('tick'))
  })
  return promise
}

test('ticks, promises, immediates and timers run in the order of Node.js', async () => {
  const order = await simulated(orderOfCallbacks)
  expect(order).toEqual([
    'tick',
    'microtask of a microtask',
    'tick of a microtask',
    'immediate',
    'first timer',
    'its promise',
    'second timer',
  ])
  expect(await orderOfCallbacks()).toEqual(order)
})

test('time jumps to the next event, and an offset moves only the wall clock of its machine', () =>
  simulated(async (world) => {
    const machine = world.addMachine('10.0.0.1')
    const startMs = Date.now()
    await world.sleep(86_400_000)
    const late = new SampleProcess(machine)
    machine.clockOffsetMs = -5_000
    expect(Date.now() - startMs).toBe(86_400_000)
    expect(await late.run(() => [Date.now() - startMs, performance.now()])).toEqual([86_395_000, 0])
  }))

test('a paused process misses no timer, but runs an interval only once for the pause', () =>
  simulated(async (world) => {
    const sample = processIn(world)
    const fired: string[] = []
    await sample.run(() => {
      setTimeout(() => fired.push(`timeout at ${world.nowMs}`), 150)
      setInterval(() => fired.push(`interval at ${world.nowMs}`), 100)
    })
    const [resume, resumeAgain] = [sample.pause(), sample.pause()]
    await world.sleep(500)
    resume()
    await world.sleep(500)
    resumeAgain()
    await world.sleep(150)
    expect(fired).toEqual(['interval at 1000', 'timeout at 1000', 'interval at 1100'])
  }))

test('a killed process runs nothing more, not even what it missed in a pause', () =>
  simulated(async (world) => {
    const sample = processIn(world)
    const fired: number[] = []
    await sample.run(() => [10, 30, 90].map((ms) => setTimeout(() => fired.push(ms), ms)))
    await world.sleep(20)
    const resume = sample.pause()
    await world.sleep(20)
    sample.kill()
    resume()
    await world.sleep(100)
    expect(fired).toEqual([10])
  }))

const fail = (): never => {
  throw new Error('planted')
}

test.each([
  ['an exception in a timer', () => void setTimeout(fail, 1)],
  ['an exception in a tick', () => process.nextTick(fail)],
  ['an exception in a microtask', () => queueMicrotask(fail)],
  ['a rejection', () => void sleep(1).then(fail)],
])('%s that nothing catches ends only its process', (_, plant) =>
  simulated(async (world) => {
    const [failing, other] = [processIn(world), processIn(world, '10.0.0.2')]
    void failing.run(plant)
    await other.run(() => sleep(10))
    expect([failing.crash, other.crash]).toEqual([new Error('planted'), undefined])
  }),
)

test.each([
  ['immediates', (again: () => void) => void setImmediate(again)],
  ['ticks', (again: () => void) => process.nextTick(again)],
])('an endless loop of %s fails the run, and names its process', async (_, repeat) => {
  const loop = (): void => repeat(loop)
  const scenario = (world: World): Promise<void> => {
    void processIn(world).run(loop)
    return world.sleep(5_000)
  }
  const error = await simulated(scenario, { eventsPerSecondMax: 1_000 }).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(BusyLoop)
  expect(String(error)).toContain('sample[2]@10.0.0.1')
})

test.each([
  ['globalThis.fetch', () => fetch('http://10.0.0.2/')],
  ['node:child_process.spawn', () => (requireShared('node:child_process') as { spawn(): void }).spawn()],
])('%s fails the run even if its caller catches the error', async (name, use) => {
  const scenario = (world: World): Promise<unknown> =>
    processIn(world).run(() =>
      Promise.resolve()
        .then<unknown>(use)
        .catch(() => {}),
    )
  const error = await simulated(scenario).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(NotSimulated)
  expect(String(error)).toContain(name)
})

test('a scenario that waits for nothing fails', async () => {
  await expect(simulated(() => new Promise(() => {}))).rejects.toThrow('nothing is left to happen')
})

test('the seed fixes all chance, and the hash covers the times of events', async () => {
  const draw = async (world: World): Promise<string[]> => {
    await world.sleep(1_000 * Math.random())
    return [randomUUID(), crypto.randomUUID(), new Date().toISOString()]
  }
  const [first, other, again] = await Promise.all(
    [1, 2, 1].map((seed) => simulate({ seed, bundles: {} }, draw)),
  )
  expect(again).toEqual(first)
  expect(other?.hash).not.toBe(first?.hash)
  expect(other?.outcome).not.toEqual(first?.outcome)
})

test('the globals are real again after a run that failed', async () => {
  const globals = (): unknown[] => [setTimeout, sleep, Date, Math.random, process.nextTick, randomUUID]
  const before = globals()
  await expect(simulated(fail)).rejects.toThrow('planted')
  expect(globals()).toEqual(before)
})
