/** The rules for deleted tokens and for detours, without agents. `npm run model` compares them with real ones. */
import { expect, test } from 'vitest'
import { planOf as meshPlanOf } from './mesh/plan.ts'
import { callsOf } from './mesh/run.ts'
import { applyToHost, firstHost, type Holder, type Host, type TokenOperation } from './spec/tokens.ts'
import { planOf, possible, removals } from './tokens/plan.ts'

const after = (operations: readonly TokenOperation[], host = firstHost): Host =>
  operations.reduce((before, operation) => applyToHost(before, operation), host)
const revoke = (holder: Holder): TokenOperation => ({ type: 'revoke', holder })
const fail: TokenOperation = { type: 'report', service: 'web', status: 'critical' }
const maintain: TokenOperation = { type: 'maintain', service: 'web', isOn: true }

test.each(['web', 'agent'] as const)('the catalog follows a service without the token of %s', (holder) => {
  const { inCatalog, endings } = after([revoke(holder), fail, maintain])
  expect([inCatalog.web, endings.web]).toEqual([{ status: 'critical', isInMaintenance: true }, ['failed']])
})

test.each(['web', 'agent'] as const)('without both tokens, it waits for a new one of %s', (holder) => {
  const host = after([revoke('web'), revoke('agent'), fail])
  expect(host.inCatalog.web.status).toBe('passing')
  expect(after([{ type: 'renew', holder }], host).inCatalog.web.status).toBe('critical')
})

test('a program without a token keeps its services, and may miss a failure until it has a new one', () => {
  const host = after([revoke('program'), fail])
  expect(host.endings).toEqual({ web: ['answered', 'failed'], db: ['answered'] })
  expect(after([{ type: 'renew', holder: 'program' }], host).endings.web).toEqual(['failed'])
})

test('a program restarts without servers only if the agent has served it', () => {
  const kept = (...types: ('restart-agent' | 'stop-servers' | 'restart-program')[]): number =>
    possible({ ...planOf(1), steps: types.map((type) => ({ operation: { type } })) }).length
  expect(kept('stop-servers', 'restart-program')).toBe(2)
  expect(kept('restart-agent', 'stop-servers', 'restart-program')).toBe(2)
})

test('each plan is possible, and its removals bring back the first host', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const plan = planOf(seed)
    expect(possible(plan)).toEqual(plan.steps)
    const host = after(plan.steps.map(({ operation }) => operation))
    expect(after(removals(host), host)).toEqual(firstHost)
  }
})

test('every third seed of the mesh sends detours, and only to the gateway', () => {
  const callers = (seed: number): string[] => {
    const calls = callsOf({ ...meshPlanOf(seed, true), protocol: 'http' })
    return [...new Set(calls.filter(({ isDetour }) => isDetour).map(({ caller }) => caller))]
  }
  expect([1, 2, 3].map(callers)).toEqual([[], [], ['door']])
})
