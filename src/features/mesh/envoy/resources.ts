/** Everything that one Envoy needs, as a pure function of its state. */
import type { ProxyState } from '../watch/proxy-state.ts'
import type { Resource } from '../xds/resource.ts'
import { ingressResources } from './ingress.ts'
import { distinct } from './json.ts'
import { sidecarResources } from './sidecar.ts'
import { terminatingResources } from './terminating.ts'
import { rootsSecret } from './tls.ts'

/** A resource whose part of the state is the same object as before is the same object too. */
export function envoyResources(state: ProxyState): readonly Resource[] {
  // Upstreams that lead to the same target share its cluster, with the settings of the first.
  return distinct([rootsSecret(state.roots), ...ownResources(state)], ({ type, name }) => `${type} ${name}`)
}

function ownResources(state: ProxyState): Resource[] {
  if (state.kind === 'connect-proxy') return sidecarResources(state)
  return state.kind === 'ingress-gateway' ? ingressResources(state) : terminatingResources(state)
}
