/** The part of the state that only an API gateway has. */
import { decodeJson } from '../../../follow/follow.ts'
import { boundGateway, boundPath, serviceNamesOn, type BoundGateway } from '../api-gateway/bound.ts'
import { withoutRouter } from '../api-gateway/chains.ts'
import type { Chain } from '../chain/chain.ts'
import { unappliedGuard } from '../entries/unapplied.ts'
import { required } from './derive.ts'
import type { Query } from './answers.ts'
import type { ApiGatewayState, CommonState, Registration, UpstreamState } from './proxy-state.ts'
import { chainQuery, leafQuery } from './queries.ts'
import { keepIfSame } from './unchanged.ts'
import { readUpstream, type Reading } from './upstream.ts'

/** Listeners, routes and keys arrive in one response, so they are always consistent. */
function boundQuery(gateway: string): Query<BoundGateway> {
  return {
    subject: `the routes of the gateway ${JSON.stringify(gateway)}`,
    target: `${boundPath(gateway)}?stale&keys`,
    checksToken: true,
    decode: (reply) => boundGateway.fromJson(decodeJson(reply)),
  }
}

function routerlessQuery(service: string): Query<Chain> {
  const query = chainQuery(service, {})
  return {
    ...query,
    variant: 'without router',
    decode: async (reply, ask) => withoutRouter(await query.decode(reply, ask)),
  }
}

export function readApiGateway(
  reading: Reading,
  { name: own, datacenter, kind, proxy }: Registration,
  previous: ApiGatewayState | undefined,
): Omit<ApiGatewayState, keyof CommonState> | undefined {
  const leaf = required(reading.read(leafQuery(own)))
  const wanted = required(reading.read(boundQuery(own)))
  if (!leaf || !wanted) return undefined
  const discovery = { datacenter, instances: 'connect' } as const
  const isClosed = reading.closes('from outside', unappliedGuard(kind, proxy))
  const stateOf = (bound: BoundGateway): Omit<ApiGatewayState, keyof CommonState> => {
    const upstreams = new Map<string, UpstreamState>()
    for (const name of isClosed ? [] : serviceNamesOn(bound.ports)) {
      const chain = reading.read(routerlessQuery(name))
      const state = readUpstream(reading, { name, chain, discovery, previous: previous?.upstreams.get(name) })
      if (state) upstreams.set(name, state)
    }
    return {
      kind: 'api-gateway',
      leaf: leaf.value,
      bound,
      upstreams: keepIfSame<ApiGatewayState['upstreams']>(previous?.upstreams, upstreams),
    }
  }
  const next = stateOf(wanted.value)
  const isWaiting = reading.isPending && next.upstreams.size < serviceNamesOn(wanted.value.ports).length
  // A route that switches to another service keeps the previous service until the new one has endpoints.
  return isWaiting ? previous && stateOf(previous.bound) : next
}
