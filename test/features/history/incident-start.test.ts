import { expect, test } from 'vitest'
import type { Command } from '../../../src/state/index.ts'
import { ruleLevels } from '../../../src/state/rule-levels.ts'
import { check, crash, HistoryWorld, instance } from './world.ts'

const [fail1, fail2] = [instance('web-1', 'critical'), instance('web-2', 'critical')]
const [pass1, pass2] = [instance('web-1', 'passing'), instance('web-2', 'passing')]
const disk = (status: 'warning' | 'critical'): Command => check({ id: 'disk', status })

/** A number lets that many seconds pass. */
function worldAfter(
  steps: readonly (Command | number)[],
  level: number = ruleLevels.incidents,
): HistoryWorld {
  const world = new HistoryWorld(1_000_000, level)
  world.write(pass1, pass2)
  for (const step of steps) {
    if (typeof step === 'number') world.time += step
    else world.write(step)
  }
  world.restart()
  return world
}

test.each<[string, (Command | number)[], number | undefined]>([
  ['a partial recovery keeps the start', [10, fail1, fail2, 60, pass1], 10],
  ['so does a relapse', [10, fail1, 5, fail2, 60, pass1, 60, fail1], 10],
  [
    'so does the loss of the first instance that failed',
    [10, fail1, 60, fail2, pass1, 60, crash('web-1')],
    10,
  ],
  ['a full recovery ends it', [10, fail1, 60, pass1], undefined],
  ['the next failure is a new incident', [10, fail1, 60, pass1, 60, fail2], 130],
  ['an outage long after a lasting fault is a new incident', [10, fail1, 1_801, fail2], 1_811],
  [
    'flapping does not move it',
    [10, fail1, 10, pass1, 10, fail1, 10, pass1, 10, fail1, 10, pass1, 10, fail1],
    50,
  ],
])('%s', (_, steps, expected) => {
  const since = worldAfter(steps).timelines.service('web')?.incidentSince
  expect(since && since - new HistoryWorld().time).toBe(expected)
})

test('a node keeps its start from a warning to a failure', () => {
  const world = worldAfter([disk('warning'), 60, disk('critical')])
  expect(world.timelines.on('n1')?.get('')?.incidentSince).toBe(world.time - 60)
})

test('a log of an earlier level stores no start of an incident', () => {
  expect(worldAfter([fail1], ruleLevels.incidents - 1).timelines.service('web')).not.toHaveProperty(
    'incidentSince',
  )
})
