import { expect, test } from 'vitest'
import { emptyReply } from '../../src/api/replies.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { agentLayers, clientLayers, ownLayers, serverLayers } from '../../src/boot/layers.ts'
import type { ClassifiedHandler, Layer } from '../../src/ports/route.ts'
import { memoryTokens } from '../support/agent-tokens.ts'
import { ask } from '../support/api-world.ts'
import { ManualClock } from '../support/manual-clock.ts'

const echo =
  (name: string): ClassifiedHandler =>
  async ({ query, headers }) => ({
    ...emptyReply,
    body: Buffer.from([name, query, headers['x-consul-token']].filter(Boolean).join(' ')),
  })

const named =
  (name: string): Layer =>
  (next) =>
  async (request) => {
    const reply = await next(request)
    return { ...reply, body: Buffer.from(`${name} ${reply.body.toString()}`) }
  }

async function entrances(translateWanAddrs = false) {
  const tokens = memoryTokens()
  for (const purpose of ['default', 'dns', 'agent'] as const) await tokens.set(purpose, `${purpose}-token`)
  const parts = {
    config: { nodeName: 'n1', datacenter: 'dc1', translateWanAddrs },
    tools: { clock: new ManualClock(), log: silentLogger, metrics: silentMetrics },
    servers: { alive: () => [], foreign: () => [] },
    tokens,
    agentApi: echo('agent'),
  }
  return { ...agentLayers(parts, echo('role')), own: ownLayers(tokens, echo('role')) }
}

test.each([
  ['http', '/v1/catalog/nodes?near=_agent', 'role near=n1 default-token'],
  ['http', '/v1/agent/self', 'agent default-token'],
  ['watches', '/v1/event/list', 'agent default-token'],
  ['watches', '/v1/kv/a', 'role default-token'],
  ['dns', '/v1/catalog/nodes?near=_agent', 'role near=n1 dns-token'],
  ['own', '/v1/kv/a', 'role agent-token'],
] as const)('a request of %s for %s arrives as "%s"', async (source, target, text) => {
  expect((await ask((await entrances())[source], `GET ${target}`)).text).toBe(text)
})

test('only HTTP translates addresses, and only if the configuration says so', async () => {
  const translates = async (handler: ClassifiedHandler): Promise<boolean> =>
    'X-Consul-Translate-Addresses' in (await ask(handler, 'GET /v1/kv/a')).headers
  const [on, off] = [await entrances(true), await entrances(false)]
  expect(await Promise.all([on.http, on.watches, off.http].map(translates))).toEqual([true, false, false])
})

test('a server limits only requests for its own datacenter, before they wait for anything', async () => {
  const layers = {
    atMostOnce: named('once'),
    toLeader: named('leader'),
    untilCaughtUp: named('caught-up'),
    refuseForOtherCluster: named('cluster'),
    withinRates: named('rates'),
    inOrder: named('order'),
    toOtherDatacenter: named('datacenter'),
  }
  expect((await ask(serverLayers(layers, echo('api')), 'GET /v1/kv/a')).text).toBe(
    'order cluster datacenter rates caught-up leader once api',
  )
})

test('the cache and shared reads come after a client agent has refused disabled routes', async () => {
  const parts = {
    hasAccessControl: false,
    cache: named('cache'),
    sharing: named('sharing'),
    inOrder: named('order'),
  }
  const handler = clientLayers(parts, echo('forwarder'))
  expect((await ask(handler, 'GET /v1/kv/a')).text).toBe('order cache sharing forwarder')
  expect(await ask(handler, 'GET /v1/acl/tokens')).toMatchObject({
    status: 401,
    text: 'ACL support disabled',
  })
})
