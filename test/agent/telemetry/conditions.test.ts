import { expect, test } from 'vitest'
import { Conditions } from '../../../src/agent/telemetry/conditions.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const full = { code: 'disk-full', message: 'free some space' }

test('metrics count the conditions, and how long each has lasted', () => {
  const clock = new ManualClock()
  const seconds = new Map<string, number>()
  let count = (): number | undefined => undefined
  const metrics = {
    gauge: (_: string, read: typeof count) => void (count = read),
    meter: (_: string, { code = '' } = {}) => ({
      add: (more: number) => void seconds.set(code, (seconds.get(code) ?? 0) + more),
    }),
  }
  let current = [full]
  const conditions = new Conditions()
  conditions.add(() => current)
  const stop = conditions.measure({ clock, metrics })
  clock.advance(10_000)
  expect(count()).toBe(1)
  current = []
  clock.advance(10_000)
  expect([count(), ...seconds]).toEqual([0, ['disk-full', 10]])
  stop()
  expect(clock.pending).toBe(0)
})

test('any server lists the conditions of all that answer', async () => {
  const [here, other] = [registryWorld(), registryWorld()]
  here.registry.currentConditions = [{ node: 's2', ...full }]
  other.registry.currentConditions = [{ node: 's1', ...full }]
  const ofOlderRelease = async () => ({ status: 404, headers: {}, body: Buffer.from('Invalid URL path') })
  here.registry.otherServers = [other.api, ofOlderRelease]
  other.registry.otherServers = [here.api]
  expect((await ask(here.api, 'GET /v1/internal/conditions')).json).toEqual([
    { Node: 's1', Code: 'disk-full', Message: 'free some space' },
    { Node: 's2', Code: 'disk-full', Message: 'free some space' },
  ])
})
