/** A proxy refuses the calls that an Envoy extension or a raw listener from Consul might have rejected. */
import { expect, onTestFinished, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger as log } from '../../../../src/base/logger.ts'
import { mergeDefaults, resolvedDefaults } from '../../../../src/features/mesh/chain/defaults.ts'
import { resolveDefaults } from '../../../../src/features/mesh/chain/resolve-defaults.ts'
import { configEntry } from '../../../../src/features/mesh/entries/entry.ts'
import { isClosure } from '../../../../src/features/mesh/entries/unapplied.ts'
import { defaultPolicyHeader } from '../../../../src/features/mesh/intentions/intention.ts'
import { createMeshWatch } from '../../../../src/features/mesh/watch/mesh-watch.ts'
import type { ProxyState } from '../../../../src/features/mesh/watch/proxy-state.ts'
import { serviceProxy } from '../../../../src/records/proxy.ts'
import { ManualClock } from '../../../support/manual-clock.ts'
import { chainJson, FakeAgent, rowJson, trustDomain } from './fake-agent.ts'

const extension = (Name: string, Arguments: object = {}): object => ({
  EnvoyExtensions: [{ Name, Arguments }],
})
const lua = (Arguments: object = {}): object => extension('builtin/lua', Arguments)

/** The proxy `web` as the agent shows it, after these defaults have passed a server and the agent's file. */
function proxyWith(global: object, own: object): unknown {
  const all = [
    { Kind: 'proxy-defaults', Name: 'global', ...global },
    { Kind: 'service-defaults', Name: 'web', ...own },
  ].map((json) => configEntry.fromJson(json))
  const entries = {
    get: (kind: string, name: string) => all.find((each) => each.kind === kind && each.name === name),
  }
  const resolved = resolveDefaults(entries as Parameters<typeof resolveDefaults>[0], {
    service: 'web',
    upstreams: ['db'],
  })
  const Upstreams = [{ DestinationName: 'db', LocalBindPort: 9000 }]
  const proxy = serviceProxy.fromJson({ DestinationServiceName: 'web', Upstreams })
  const sent = resolvedDefaults.fromJson(resolvedDefaults.toJson(resolved))
  return serviceProxy.toJson(mergeDefaults({ proxy }, sent).proxy)
}

/** Every kind of proxy leads to `db`, and all intentions allow. */
async function stateOf(Kind: string, Proxy: unknown, ofDb: object): Promise<ProxyState> {
  const agent = new FakeAgent()
  const Services = [{ Name: 'db' }]
  for (const [target, json] of Object.entries({
    'agent/connect/ca/roots': { TrustDomain: trustDomain, Roots: [{ ID: 'a' }] },
    'agent/service/web': { ID: 'web', Service: 'web', Kind, Datacenter: 'dc1', Port: 1, Proxy },
    'config/ingress-gateway/web': { Kind: 'ingress-gateway', Listeners: [{ Port: 80, Services }] },
    'config/service-defaults/db': { Kind: 'service-defaults', Name: 'db', ...ofDb },
    'internal/mesh/api-gateway/web?keys=': {
      Ports: [{ Listener: { Port: 1, Protocol: 'tcp' }, TCPRoutes: [{ Services }] }],
    },
    'catalog/gateway-services/web': [{ Service: { Name: 'db' }, Port: 80 }],
    'discovery-chain/db': chainJson('db', { service: 'db' }),
    'health/connect/db': [rowJson(1)],
    'health/service/db': [rowJson(1)],
  }))
    agent.set(`/v1/${target}`, json)
  for (const entry of [
    'mesh/mesh',
    'proxy-defaults/global',
    'terminating-gateway/web',
    'service-resolver/db',
  ])
    agent.set(`/v1/config/${entry}`, '', { status: 404 })
  for (const name of ['web', 'db']) {
    agent.set(`/v1/agent/connect/ca/leaf/${name}`, { Service: name, CertPEM: name })
    const headers = { [defaultPolicyHeader]: 'allow' }
    agent.set(`/v1/connect/intentions/match?by=destination&name=${name}`, { [name]: [] }, { headers })
  }
  const cancellation = new Cancellation()
  onTestFinished(() => cancellation.cancel())
  const watch = createMeshWatch({ handler: agent.handler, log, clock: new ManualClock() })
  const states = watch.watchProxy({ proxy: 'web', token: undefined, cancellation })
  return (await states[Symbol.asyncIterator]().next()).value as ProxyState
}

function openWays(state: ProxyState): string {
  if (state.kind === 'connect-proxy')
    return [state.intentions.defaultAllow && 'callers', state.upstreams.length > 0 && 'db']
      .filter(Boolean)
      .join(' ')
  if (state.kind === 'terminating-gateway')
    return state.services.flatMap(({ name, intentions }) => (intentions.defaultAllow ? name : [])).join(' ')
  return 'upstreams' in state ? [...state.upstreams.keys()].join(' ') : ''
}

const rawUpstream = { UpstreamConfig: { Overrides: [{ Name: 'db', EnvoyListenerJSON: '{}' }] } }

test.each<[kind: string, defaults: { global?: object; own?: object; db?: object }, open: string]>([
  ['connect-proxy', {}, 'callers db'],
  ['connect-proxy', { own: lua({ ProxyType: 'connect-proxy', Listener: 'inbound' }) }, 'db'],
  ['connect-proxy', { global: extension('builtin/ext-authz') }, 'db'],
  ['connect-proxy', { own: lua({ listener: 'outbound' }) }, ''],
  ['connect-proxy', { global: { Config: { envoy_public_listener_json: '{}' } } }, 'db'],
  ['connect-proxy', { own: rawUpstream }, 'callers'],
  ['connect-proxy', { global: extension('builtin/otel-access-logging') }, 'callers db'],
  ['connect-proxy', { global: lua({ ProxyType: 'api-gateway' }) }, 'callers db'],
  ['ingress-gateway', { own: lua() }, ''],
  ['ingress-gateway', { global: lua({ ProxyType: 'connect-proxy' }) }, 'db'],
  ['ingress-gateway', { global: { Config: { envoy_public_listener_json: '{}' } } }, 'db'],
  ['api-gateway', {}, 'db'],
  ['api-gateway', { own: lua({ ProxyType: 'api-gateway' }) }, ''],
  ['terminating-gateway', {}, 'db'],
  ['terminating-gateway', { global: lua() }, ''],
  ['terminating-gateway', { db: extension('builtin/aws/lambda') }, ''],
])('a %s with the defaults %j stays open for %j', async (kind, { global = {}, own = {}, db = {} }, open) => {
  const state = await stateOf(kind, proxyWith(global, own), db)
  expect(openWays(state)).toBe(open)
  const isClosed = open !== (kind === 'connect-proxy' ? 'callers db' : 'db')
  expect(state.problems.some(isClosure)).toBe(isClosed)
})
