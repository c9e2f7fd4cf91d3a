import { expect, test } from 'vitest'
import { expectedFailureOf, type Fault } from '../expected-failures.ts'
import { plainSettings } from '../settings.ts'
import { Failure } from './failure.ts'

test('a fixed fault is only expected of the agents that run the last release', () => {
  const onLastRelease = { agents: true, servers: false }
  const violation = { promise: 'once', atMs: 0, text: 'twice', hosts: [], onLastRelease } as const
  const failure = new Failure(plainSettings, { story: [], actions: [] }, violation)
  const known: Fault = { fault: '', issue: 1, matches: (each) => each.breaks('once') }
  expect(expectedFailureOf(failure, { known })).toBe('known')
  expect(expectedFailureOf(failure, { known: { ...known, fixedIn: 'agents' } })).toBe('known')
  expect(expectedFailureOf(failure, { known: { ...known, fixedIn: 'servers' } })).toBeUndefined()
})
