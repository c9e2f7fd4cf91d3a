/** Everything that one Envoy needs, as a pure function of its state. */
import { invariant } from '../../../base/invariant.ts'
import { processLocal } from '../../../base/process-local.ts'
import type { ApiGatewayState, MeshGatewayState, ProxyState } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { ingressResources } from './ingress.ts'
import { ads, distinct, duration } from './json.ts'
import { memoized } from './memo.ts'
import { numberSetting } from './settings.ts'
import { sidecarResources } from './sidecar.ts'
import { terminatingResources } from './terminating.ts'
import { rootsSecret } from './tls.ts'

type Resources<State> = (state: State) => Resource[]
const loaded = processLocal<{ api?: Resources<ApiGatewayState>; mesh?: Resources<MeshGatewayState> }>(
  () => ({}),
)

/** Must complete before `envoyResources` is called for such a gateway. The code is loaded lazily, because few agents serve one. */
export async function loadGatewayResources(kind: 'api-gateway' | 'mesh-gateway'): Promise<void> {
  if (kind === 'api-gateway') loaded.api ??= (await import('./api-gateway.ts')).apiGatewayResources
  else loaded.mesh ??= (await import('./mesh-gateway.ts')).meshGatewayResources
}

/** If a resource's part of the state is the same object as before, the returned resource is also the same object. */
export function envoyResources(state: ProxyState): readonly Resource[] {
  // Upstreams with the same target share its cluster, which uses the first upstream's settings.
  const all = distinct(
    [rootsSecret(state.roots), ...ownResources(state)],
    ({ type, name }) => `${type} ${name}`,
  )
  const timeoutMs = numberSetting(state.registration.proxy.config, 'xds_fetch_timeout_ms')
  return timeoutMs === undefined ? all : all.map((each) => withFetchTimeout(each, timeoutMs))
}

/** Sets how long a new cluster waits for its endpoints, and a new listener for its routes. */
const withFetchTimeout = memoized((resource: Resource, timeoutMs: number): Resource => {
  if (resource.type !== 'cluster' && resource.type !== 'listener') return resource
  const source = { ...ads, initial_fetch_timeout: duration(timeoutMs) }
  const text = JSON.stringify(resource.json, (key, value: unknown) => {
    if (key === 'eds_config') return source
    return key === 'rds' && value ? { ...value, config_source: source } : value
  })
  return { ...resource, json: JSON.parse(text) as EnvoyJson }
})

function ownResources(state: ProxyState): Resource[] {
  if (state.kind === 'connect-proxy') return sidecarResources(state)
  if (state.kind === 'api-gateway') {
    invariant(loaded.api, 'the code for API gateways is loaded before its first use')
    return loaded.api(state)
  }
  if (state.kind === 'mesh-gateway') {
    invariant(loaded.mesh, 'the code for mesh gateways is loaded before its first use')
    return loaded.mesh(state)
  }
  return state.kind === 'ingress-gateway' ? ingressResources(state) : terminatingResources(state)
}
