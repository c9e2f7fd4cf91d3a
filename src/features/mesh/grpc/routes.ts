/** A chain's Envoy routes, reduced to what gRPC libraries support. */
import type { Chain, ChainRoute } from '../chain/chain.ts'
import { chainRoutes } from '../envoy/routes.ts'
import type { EnvoyJson } from '../envoy/resource.ts'
import { portable } from './json.ts'

interface EnvoyAction {
  readonly cluster?: string
  readonly weighted_clusters?: { readonly clusters: readonly { name: string; weight: number }[] }
  readonly timeout?: string
  readonly hash_policy: readonly EnvoyJson[]
  readonly retry_policy?: { readonly retry_on: string; readonly num_retries?: number }
}

const retriableCodes = new Set([
  'cancelled',
  'deadline-exceeded',
  'internal',
  'resource-exhausted',
  'unavailable',
])

/** `clusterOf` maps Envoy's name for a cluster to the name to use instead. */
export function callRoutes(chain: Chain, clusterOf: (name: string) => string): EnvoyJson[] {
  return chainRoutes(forCalls(chain)).map(({ match, route }) => ({
    match: portable(match as EnvoyJson),
    route: actionOf(route as EnvoyAction, clusterOf),
  }))
}

/** Every call is a POST without a query string, and the libraries match on neither. They do not rewrite paths. */
function forCalls(chain: Chain): Chain {
  const start = chain.nodes[chain.startNode]
  if (start?.type !== 'router') return chain
  const routes = start.routes.flatMap((route): ChainRoute[] => {
    const http = route.definition.match?.http
    if (!http) return [route]
    if (http.queryParam.length > 0 || (http.methods.length > 0 && !http.methods.includes('POST'))) return []
    const { destination } = route.definition
    const definition = {
      match: { http: { ...http, methods: [] } },
      ...(destination && { destination: { ...destination, prefixRewrite: '' } }),
    }
    return [{ ...route, definition }]
  })
  return { ...chain, nodes: { ...chain.nodes, [chain.startNode]: { ...start, routes } } }
}

function actionOf(action: EnvoyAction, clusterOf: (name: string) => string): EnvoyJson {
  const { cluster, weighted_clusters: split, timeout, retry_policy: retries } = action
  const retryOn = retries?.retry_on.split(',').filter((each) => retriableCodes.has(each)) ?? []
  const shares = split?.clusters.filter(({ weight }) => weight > 0)
  return {
    cluster: cluster && clusterOf(cluster),
    weighted_clusters: shares && {
      clusters: shares.map(({ name, weight }) => ({ name: clusterOf(name), weight })),
    },
    max_stream_duration: timeout && timeout !== '0s' ? { max_stream_duration: timeout } : undefined,
    retry_policy:
      retryOn.length > 0 ? { retry_on: retryOn.join(','), num_retries: retries?.num_retries } : undefined,
    hash_policy: action.hash_policy.flatMap(({ header, connection_properties: source, terminal }) => {
      if (source) return { filter_state: { key: 'io.grpc.channel_id' }, terminal }
      const name = (header as { header_name: string } | undefined)?.header_name
      return name ? { header: { header_name: name.toLowerCase() }, terminal } : []
    }),
  }
}

/** The chain's settings that modify a request or response, which no library supports. */
export function ignoredSettings({ nodes }: Chain): string[] {
  const destinations = Object.values(nodes).flatMap(({ routes }) =>
    routes.flatMap((each) => each.definition.destination ?? []),
  )
  const all = [
    ...destinations,
    ...Object.values(nodes).flatMap(({ splits }) => splits.map((each) => each.definition)),
  ]
  return Object.entries({
    PrefixRewrite: destinations.some((each) => each.prefixRewrite !== ''),
    RequestHeaders: all.some((each) => each.requestHeaders),
    ResponseHeaders: all.some((each) => each.responseHeaders),
  }).flatMap(([name, isUsed]) => (isUsed ? name : []))
}
