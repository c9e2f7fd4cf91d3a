/**
 * An agent of 0.9.0 drops the namespace on these routes. A peering meant for dev would be created in `default`, and get
 * its exports. Only agents that know peering add `socketHeader` here, and no client can set it.
 * `src/consul-rpc/unary.ts` learns from this refusal that a peering exists.
 */
import type { BoundRoute } from '../../../api/routing/route.ts'
import { badRequest } from '../../../base/failure.ts'
import { socketHeader } from '../../../ports/route.ts'
import type { Hub } from '../link/hub.ts'

export const refusingOlderAgents =
  (hub: Pick<Hub, 'count'>) =>
  ([route, answer]: BoundRoute): BoundRoute => [
    route,
    (call) => {
      const isFromOlderAgent = call.request.headers[socketHeader] === undefined
      if (isFromOlderAgent && (route.isWrite || hub.count() > 0))
        throw badRequest('this agent is too old for peering; send the request to an agent of 0.10.0 or later')
      return answer(call)
    },
  ]
