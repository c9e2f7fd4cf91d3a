/** Records each xDS client as a consumer of what it calls. The underlying queries are shared, and cannot identify their clients. */
import type { Stop } from '../../../base/stop.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import { observerHeader, xdsObserverValue } from '../../../ports/route.ts'
import type { XdsObserver, XdsRead } from '../../feature.ts'
import { metadataKeys } from '../grpc/bootstrap.ts'
import type { MeshWatch, ProxyState, UpstreamState, WatchRequest } from '../watch/proxy-state.ts'
import type { Client } from './source.ts'

type ReadKey = Pick<XdsRead, 'kind' | 'name' | 'caller'>

interface Parts {
  readonly observer: XdsObserver | undefined
  readonly defaultToken: () => string
}

export const unrecorded =
  (api: ApiHandler): ApiHandler =>
  (request) =>
    api({ ...request, headers: { ...request.headers, [observerHeader]: xdsObserverValue } })

/** gRPC reports a peer as `HOST:PORT`, even for IPv6, or as `unknown`. */
export const addressOfPeer = (peer: string): string => /^\[?(.+?)\]?:\d+$/.exec(peer)?.[1] ?? ''

/** Returns the function that gives each client its own view of the watch. */
export function recordedFor(
  watch: MeshWatch,
  { observer, defaultToken }: Parts,
): (client: Client) => MeshWatch {
  if (!observer) return () => watch
  return ({ node, address = '' }) => {
    const open = (wanted: ReadKey, { token }: WatchRequest): Stop =>
      observer({ ...wanted, address, secret: token ?? defaultToken() })
    const caller = node.metadata[metadataKeys.service] ?? ''
    return {
      ...watch,
      watchProxy: (request) =>
        recording(watch.watchProxy(request), ofProxy, {
          open: (wanted) => open(wanted, request),
          cancellation: request.cancellation,
        }),
      watchUpstream: (request) =>
        recording(
          watch.watchUpstream(request),
          (upstream) => ofUpstream(upstream, { caller, datacenter: upstream.chain?.datacenter ?? '' }),
          { open: (wanted) => open(wanted, request), cancellation: request.cancellation },
        ),
    }
  }
}

async function* recording<State>(
  states: AsyncIterable<State>,
  wantedIn: (state: State) => readonly ReadKey[],
  { open, cancellation }: { readonly open: (wanted: ReadKey) => Stop } & Pick<WatchRequest, 'cancellation'>,
): AsyncGenerator<State> {
  const stops = new Map<string, Stop>()
  const keepOnly = (wanted: readonly ReadKey[]): void => {
    const byKey = new Map(wanted.map((each) => [`${each.kind} ${each.name}`, each]))
    for (const [key, stop] of stops) if (!byKey.has(key) && stops.delete(key)) stop()
    for (const [key, each] of byKey) if (!stops.has(key)) stops.set(key, open(each))
  }
  // A cancelled reader may never request the next state.
  const forget = cancellation.onCancel(() => keepOnly([]))
  try {
    for await (const state of states) {
      if (!cancellation.cancelled) keepOnly(wantedIn(state))
      yield state
    }
  } finally {
    forget()
    keepOnly([])
  }
}

function ofProxy(state: ProxyState): readonly ReadKey[] {
  const { name: gateway, proxy, datacenter } = state.registration
  const own = { caller: proxy.destinationServiceName || gateway, datacenter }
  // A mesh gateway reads every service, whether or not anyone calls it.
  if (state.kind === 'mesh-gateway') return []
  if (state.kind === 'terminating-gateway')
    return state.services.map(({ name }) => ({ kind: 'service', name, caller: gateway }))
  if (state.kind === 'ingress-gateway' || state.kind === 'api-gateway')
    return [...state.upstreams.values()].flatMap((upstream) => ofUpstream(upstream, own))
  return state.upstreams.flatMap(({ definition, state: upstream }) =>
    upstream.chain || (definition.datacenter || datacenter) === datacenter ? ofUpstream(upstream, own) : [],
  )
}

/** Another datacenter lists its readers itself. */
function ofUpstream(
  { name, chain }: UpstreamState,
  { caller, datacenter }: { readonly caller: string; readonly datacenter: string },
): readonly ReadKey[] {
  if (!chain) return [{ kind: 'query', name, caller }]
  return Object.values(chain.targets)
    .filter((target) => target.datacenter === datacenter)
    .map(({ service }) => ({ kind: 'service', name: service, caller }))
}
