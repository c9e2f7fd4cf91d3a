/** The rules for deleted tokens and for detours, and what the seeds of the tests cover of them, without agents. */
import { expect, test } from 'vitest'
import { firstMesh, planOf as meshPlanOf } from './mesh/plan.ts'
import { callsOf } from './mesh/run.ts'
import { seeds, shortened } from './seeds.ts'
import { endingsOf, type Call } from './spec/calls.ts'
import { applyToMesh, type GatewayKind, type Mesh } from './spec/mesh.ts'
import { applyToHost, firstHost, type Holder, type Host, type TokenOperation } from './spec/tokens.ts'
import { planOf, possible, removals } from './tokens/plan.ts'
import { situations, situationsIn } from './tokens/situations.ts'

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

test('the seeds of the tests meet every situation in which a deleted token has caused a fault', () => {
  const met = seeds.tokens.withAccessControl.flatMap((seed) =>
    situationsIn(shortened('tokens', planOf(seed))),
  )
  expect(new Set(met)).toEqual(new Set(Object.keys(situations)))
})

const meshPlans = seeds.mesh.withAccessControl.map((seed) => shortened('mesh', meshPlanOf(seed, true)))

test('the seeds of the tests have each protocol of the mesh', () => {
  expect(new Set(meshPlans.map(({ protocol }) => protocol))).toEqual(new Set(['tcp', 'http', 'grpc']))
})

/** The detours that the tests certainly send to such a gateway: a run compares each when its ending has changed. */
function detoursAt(gateway: GatewayKind): { readonly mesh: Mesh; readonly call: Call }[] {
  return meshPlans
    .filter((plan) => plan.gateway === gateway)
    .flatMap((plan) => {
      const detours = callsOf(plan).filter(({ isDetour }) => isDetour)
      let [mesh, compared] = [firstMesh(plan), firstMesh(plan)]
      return plan.steps.flatMap(({ operation, isQuiet }, at) => {
        mesh = applyToMesh(mesh, operation) ?? mesh
        if (!isQuiet && at < plan.steps.length - 1) return []
        const changed = detours.filter((call) => endsElsewhere(call, mesh, compared))
        compared = mesh
        return changed.map((call) => ({ mesh, call }))
      })
    })
}

const endsElsewhere = (call: Call, mesh: Mesh, other: Mesh): boolean =>
  endingsOf(mesh, call).certain.some((each) => !endingsOf(other, call).possible.includes(each))

test('the seeds of the tests send a detour whose ending depends on a router of an ingress gateway', () => {
  const detours = detoursAt('ingress-gateway')
  expect(detours.filter(({ mesh, call }) => endsElsewhere(call, mesh, { ...mesh, routers: {} }))).not.toEqual(
    [],
  )
})

test('the seeds of the tests send a detour through an API gateway to an instance', () => {
  const endings = detoursAt('api-gateway').flatMap(({ mesh, call }) => endingsOf(mesh, call).certain)
  expect(endings.filter((each) => each !== 'failed')).not.toEqual([])
})
