/**
 * Consul's agents ask for peerings over gRPC, where we can only answer that there are none. So their requests
 * fail while a peering exists, and `src/consul-rpc/unary.ts` passes that on instead of a wrong empty list.
 * Only our agents add `socketHeader` here, and no client can set it.
 */
import type { BoundRoute } from '../../../api/routing/route.ts'
import { badRequest } from '../../../base/failure.ts'
import { socketHeader } from '../../../ports/route.ts'
import type { Hub } from '../link/hub.ts'

export const refusingConsulAgents =
  (hub: Pick<Hub, 'count'>) =>
  ([route, answer]: BoundRoute): BoundRoute => [
    route,
    (call) => {
      const isFromConsul = call.request.headers[socketHeader] === undefined
      if (isFromConsul && (route.isWrite || hub.count() > 0))
        throw badRequest('this agent cannot manage peerings; send the request to a current Proconsul agent')
      return answer(call)
    },
  ]
