/** The endpoints of prepared queries. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { featureRoutes, sharing, type FeatureRoute } from '../../api/routing/route.ts'
import type { QueryApi } from './api.ts'

const { get, put, post, del, stamped } = featureRoutes<QueryApi, RegistryContext>()

/** A query may find its instances in another datacenter, which the response names. */
function datacenterInReply(body: Buffer): string | undefined {
  return (JSON.parse(body.toString()) as { readonly Datacenter?: string }).Datacenter
}

const withBody = { namespaceIn: ['', 'Service'], namespaceReferences: ['Service.Failover.Targets'] }

export const queryRoutes: readonly FeatureRoute<QueryApi, RegistryContext>[] = sharing(
  { namespaces: 'each', scope: 'cluster', permission: 'by-record' },
  [
    get('/v1/query', (api) => api.listQueries),
    ...stamped((api) => api.replayQuery, [post('/v1/query', (api) => api.createQuery, withBody)]),
    get('/v1/query/', (api) => api.readQuery, {
      wantsCallerAddress: true,
      wantsNodeName: true,
      hasAddresses: true,
      datacenterInReply,
      consumes: { kind: 'query', suffix: '/execute' },
    }),
    ...stamped(
      (api) => api.replayQuery,
      [put('/v1/query/', (api) => api.updateQuery, withBody), del('/v1/query/', (api) => api.deleteQuery)],
    ),
    get('/v1/internal/query/', (api) => api.followQuery, {
      wantsNodeName: true,
      exposes: ['/v1/query/*/execute'],
      consumes: { kind: 'query' },
    }),
    get('/v1/internal/search', (api) => api.answerSearch, { exposes: ['/v1/query/', '/v1/health/service/'] }),
  ],
)
