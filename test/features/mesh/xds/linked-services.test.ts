/** A linked service that cannot be read completely must not hold back the rest of a terminating gateway. */
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { timeoutMs } from '../../../../src/features/mesh/watch/answers.ts'
import { untilTurn } from '../../../../src/features/mesh/watch/derive.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { TerminatingState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { loadingIn } from '../../../../src/features/mesh/xds/loading.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { FakeAgent, rowJson, trustDomain } from '../watch/fake-agent.ts'

/** Of the linked services, the agent has data only for `db`. */
function agentWith(...linked: string[]): FakeAgent {
  const agent = new FakeAgent()
  const place = { Datacenter: 'dc1', Address: '', Port: 1 }
  agent.set('/v1/agent/service/exit', { ID: 'exit', Service: 'exit', Kind: 'terminating-gateway', ...place })
  agent.set('/v1/agent/connect/ca/roots', { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] })
  const ofGateway = ['mesh/mesh', 'proxy-defaults/global', 'terminating-gateway/exit']
  for (const entry of [...ofGateway, 'service-defaults/db', 'service-resolver/db'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  agent.set(
    '/v1/catalog/gateway-services/exit',
    linked.map((Name) => ({ Service: { Name } })),
  )
  agent.set('/v1/agent/connect/ca/leaf/db', { Service: 'db' })
  const headers = { [defaultPolicyHeader]: 'deny' }
  agent.set('/v1/connect/intentions/match?by=destination&name=db', { db: [] }, { headers })
  agent.set('/v1/health/service/db', [rowJson(1)])
  return agent
}

/** Returns a function that lets all pending queries time out, and then returns the newest state. */
function follow({ handler }: FakeAgent): () => Promise<TerminatingState> {
  const [clock, cancellation] = [new ManualClock(), new Cancellation()]
  onTestFinished(() => cancellation.cancel())
  const watch = createMeshWatch({ handler, log: silentLogger, clock })
  let newest: unknown
  void (async () => {
    for await (const state of watch.watchProxy({ proxy: 'exit', token: undefined, cancellation }))
      newest = state
  })()
  return async () => {
    for (const ms of [0, timeoutMs]) {
      clock.advance(ms)
      for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate).then(untilTurn)
    }
    return newest as TerminatingState
  }
}

test('a subset that cannot be read holds back only its own cluster', async () => {
  const agent = agentWith('db')
  agent.set('/v1/config/service-resolver/db', { Kind: 'service-resolver', Subsets: { v2: { Filter: 'v2' } } })
  agent.set('/v1/health/service/db?filter=v2', 'bad filter', { status: 500 })
  const newest = follow(agent)
  const state = await newest()
  expect(state).toMatchObject({ services: [{ name: 'db' }], heldBack: [{ service: 'db' }] })
  const isKept = loadingIn(state)
  const clusters = ['db', 'v2.db'].map((name) => `${name}.default.dc1.internal.${trustDomain}`)
  expect(clusters.map((name) => isKept('endpoints', name))).toEqual([false, true])
  expect(isKept('listener', 'default:0.0.0.0:1')).toBe(false)
  agent.set('/v1/health/service/db?filter=v2', [rowJson(2)])
  expect((await newest()).services[0]?.endpoints.get('v2')).toMatchObject([{ port: 2 }])
})

test('a gateway does not wait for a service whose name fits no certificate', async () => {
  expect(await follow(agentWith('db', 'x'.repeat(2_000)))()).toMatchObject({
    services: [{ name: 'db' }],
    problems: [expect.stringContaining('may have 1024 characters')],
    isPartial: false,
  })
})
