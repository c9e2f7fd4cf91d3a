import { expect, test } from 'vitest'
import { Conditions } from '../../../src/agent/telemetry/conditions.ts'
import type { Condition } from '../../../src/domain/condition.ts'
import { silentLogger } from '../../../src/base/logger.ts'
import { silentMetrics } from '../../../src/domain/metrics.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { ManualClock } from '../../support/manual-clock.ts'

const full: Condition = { code: 'disk-full', message: 'free some space' }

test('metrics count the conditions, and how long each has lasted', () => {
  const clock = new ManualClock()
  const seconds = new Map<string, number>()
  let count = (): number | undefined => undefined
  const metrics = {
    gauge: (_: string, read: typeof count) => void (count = read),
    labelledGauge: () => {},
    meter: (_: string, { code = '' } = {}) => ({
      add: (more: number) => void seconds.set(code, (seconds.get(code) ?? 0) + more),
    }),
  }
  let current = [full]
  const conditions = new Conditions()
  conditions.add(() => current)
  const stop = conditions.start({ clock, log: silentLogger, metrics })
  clock.advance(10_000)
  expect(count()).toBe(1)
  current = []
  clock.advance(10_000)
  expect([count(), ...seconds]).toEqual([0, ['disk-full', 10]])
  stop()
  expect(clock.pending).toBe(0)
})

test('a condition is logged at most once a minute, and not at all if its source logs it', () => {
  const clock = new ManualClock()
  const lines: string[] = []
  const write = (sentence: string): void => void lines.push(sentence)
  let current: Condition[] = []
  const conditions = new Conditions()
  conditions.add(() => current)
  conditions.add(() => [full], { logsItself: true })
  const log = { ...silentLogger, warn: write, info: write }
  const stop = conditions.start({ clock, log, metrics: silentMetrics })
  for (let seconds = 0; seconds < 100; seconds += 2) {
    current = current.length > 0 ? [] : [{ code: 'files-full', message: 'full' }]
    clock.advance(2_000)
  }
  expect(lines).toEqual(['full', 'the condition has cleared', 'full', 'the condition has cleared'])
  stop()
  expect(clock.pending).toBe(0)
})

const ofServer = (node: string) => ({ Severity: 'action', Role: 'server', Count: 1, Nodes: [node] })

test('a node is asked for at all servers, also in conditions that are only about it', async () => {
  const [here, other] = [registryWorld(), registryWorld()]
  here.registry.currentConditions = [{ node: 's2', ...full }]
  other.registry.currentConditions = [
    { node: 's1', code: 'health-outdated', message: 'old', affected: ['a b'] },
  ]
  here.registry.otherServers = [other.api]
  expect((await ask(here.api, 'GET /v1/internal/conditions?node=a%20b')).json).toEqual([
    { Node: 's1', Code: 'health-outdated', Message: 'old', Affected: ['a b'], ...ofServer('s1') },
  ])
})

test('any server lists the conditions of all that answer', async () => {
  const [here, other] = [registryWorld(), registryWorld()]
  here.registry.currentConditions = [{ node: 's2', ...full }]
  other.registry.currentConditions = [{ node: 's1', ...full }]
  const ofOlderRelease = async () => ({ status: 404, headers: {}, body: Buffer.from('Invalid URL path') })
  here.registry.otherServers = [other.api, ofOlderRelease]
  other.registry.otherServers = [here.api]
  expect((await ask(here.api, 'GET /v1/internal/conditions')).json).toEqual([
    { Node: 's1', Code: 'disk-full', Message: 'free some space', ...ofServer('s1') },
    { Node: 's2', Code: 'disk-full', Message: 'free some space', ...ofServer('s2') },
  ])
})
