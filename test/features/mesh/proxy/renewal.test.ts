/** Two proxies with real sockets get their certificates from an agent and a leader whose clock is simulated. */
import { once } from 'node:events'
import { connect } from 'node:tls'
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import type { Leaf } from '../../../../src/features/mesh/ca/records.ts'
import { defaultPolicyHeader, matchPath } from '../../../../src/features/mesh/intentions/intention.ts'
import { followState } from '../../../../src/features/mesh/proxy/follow-state.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { ApiHandler } from '../../../../src/ports/request.ts'
import { eventually } from '../../../support/eventually.ts'
import { claimNet } from '../../../support/loopback-net.ts'
import { classified } from '../../../support/routes.ts'
import { call, EchoService, exchange, openCall } from '../../../support/tcp-service.ts'
import { CaWorld } from '../ca/world.ts'
import { chainJson, FakeAgent, rowJson } from '../watch/fake-agent.ts'
import { RunningProxy } from './proxy-world.ts'

const host = `${await claimNet()}.1`
const [service, inbound, upstream] = [8_000, 21_000, 9_191].map((port) => ({ host, port })) as [
  Place,
  Place,
  Place,
]
const minuteMs = 60_000

interface Place {
  readonly host: string
  readonly port: number
}

function registry(): FakeAgent {
  const agent = new FakeAgent()
  const Upstreams = [{ DestinationName: 'db', LocalBindAddress: host, LocalBindPort: upstream.port }]
  for (const [name, Port, settings] of [
    ['db', inbound.port, { LocalServiceAddress: host, LocalServicePort: service.port }],
    ['web', 0, { Upstreams }],
  ] as const) {
    const names = { Kind: 'connect-proxy', ID: name, Service: name, Datacenter: 'dc1' }
    const Proxy = { DestinationServiceName: name, ...settings }
    agent.set(`/v1/agent/service/${name}`, { ...names, Address: host, Port, Proxy })
    agent.set(matchPath(name), { [name]: [] }, { headers: { [defaultPolicyHeader]: 'allow' } })
  }
  for (const entry of ['mesh/mesh', 'proxy-defaults/global'])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  agent.set('/v1/discovery-chain/db', chainJson('db', { service: 'db' }))
  agent.set('/v1/health/connect/db', [rowJson(inbound.port, 'passing', { Address: host })])
  return agent
}

test('no call fails while the clock renews the certificates of both proxies', async () => {
  // OpenSSL reads the real clock, at which the old and the new certificates must both be valid.
  const world = await CaWorld.founded({
    startMs: Date.now() - 55 * minuteMs,
    initial: { provider: 'consul', config: { leaf_cert_ttl: '1h' } },
  })
  const [others, certificates] = [registry().handler, classified(world.agent)]
  const handler: ApiHandler = (request) => (request.path.includes('/ca/') ? certificates : others)(request)
  const cancellation = new Cancellation()
  const echo = await new EchoService('db').listen(service)
  const proxies = { web: new RunningProxy(), db: new RunningProxy() }
  onTestFinished(() => {
    cancellation.cancel()
    echo.close()
    for (const proxy of Object.values(proxies)) proxy.close()
  })
  const watch = createMeshWatch({ handler, log, clock: world.clock })
  for (const [id, proxy] of Object.entries(proxies)) void followState(id, { watch, proxy, log, cancellation })
  await eventually('a call passes', async () => (await call(upstream)) === 'db:hello')

  const leaves = (): Leaf[] => Object.values(proxies).flatMap(({ state }) => state?.leaf ?? [])
  const old = leaves()
  const open = await openCall(upstream)
  while (leaves().some((leaf) => old.includes(leaf))) {
    expect(world.nowMs()).toBeLessThan(Math.min(...old.map(({ validBeforeMs }) => validBeforeMs)))
    const [answer] = await Promise.all([call(upstream), world.pass(minuteMs / 2)])
    expect(answer).toBe('db:hello')
  }
  expect([await call(upstream), await exchange(open)]).toEqual(['db:hello', 'hello'])

  const [web, db] = leaves() as [Leaf, Leaf]
  const direct = connect({ ...inbound, cert: web.certPem, key: web.privateKeyPem, rejectUnauthorized: false })
  await once(direct, 'secureConnect')
  expect(db.certPem).toContain(direct.getPeerX509Certificate()?.toString().trim())
  expect(await exchange(direct)).toBe('db:hello')
})
