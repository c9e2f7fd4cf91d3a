import { peeringRead, peeringWrite } from '../../api/routing/permissions.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type { AnsweredBy, ClassifiedRequest } from '../../ports/route.ts'
import type { ExportsContext, PeeringContext } from './api/context.ts'
import type * as exported from './api/exported.ts'
import type * as handlers from './api/handlers.ts'

const { get, put, post, del } = featureRoutes<typeof handlers, PeeringContext>()

/** Only the leader knows the times and the last error of a stream. */
const leaderUnlessStale = ({ scope }: ClassifiedRequest): AnsweredBy =>
  scope.consistency === 'stale' ? 'any-server' : 'leader'

const reading = { permission: peeringRead, answeredBy: leaderUnlessStale } as const

export const peeringRoutes: readonly FeatureRoute<typeof handlers, PeeringContext>[] = sharing(
  // The header of `wantsSocketAddress` shows that the first agent is ours: see `api/consul-agents.ts`.
  { namespaces: 'each', permission: peeringWrite, wantsSocketAddress: true },
  [
    get('/v1/peerings', (api) => api.listPeerings, reading),
    get('/v1/peering/', (api) => api.readPeering, reading),
    get('/v1/imported-services', (api) => api.listImported, { permission: 'by-record' }),
    put('/v1/peering/', (api) => api.setLists, { retry: 'never' }),
    del('/v1/peering/', (api) => api.deletePeering, { retry: 'never' }),
    post('/v1/peering/token', (api) => api.createToken, { retry: 'never' }),
    post('/v1/peering/establish', (api) => api.establish, { retry: 'never' }),
  ],
)

/** This route does not refuse Consul's agents. */
export const exportRoutes: readonly FeatureRoute<typeof exported, ExportsContext>[] = [
  featureRoutes<typeof exported, ExportsContext>().get('/v1/exported-services', (api) => api.listExported, {
    namespaces: 'each',
    permission: 'by-record',
  }),
]
