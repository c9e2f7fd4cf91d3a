/** The endpoints of intentions. */
import type { AgentContext } from '../../../api/agent-context.ts'
import { answeredHere, featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type { Call } from '../../../api/call.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { MeshContext } from '../entries/primary.ts'
import type { IntentionApi } from './server.ts'

const { get, put, post, del, stamped } = featureRoutes<IntentionApi, MeshContext>()

export const matchPattern = '/v1/connect/intentions/match'
export const checkPattern = '/v1/connect/intentions/check'

/** Set on `/match` responses, so that a proxy gets the default together with the intentions, and on responses to entry writes. */
export const defaultPolicyHeader = 'X-Proconsul-Default-Intention-Policy'

/** Likewise for the trust domain. Intentions apply only to the services in that trust domain. */
export const trustDomainHeader = 'X-Proconsul-Trust-Domain'

export const intentionRoutes: readonly FeatureRoute<IntentionApi, MeshContext>[] = sharing(
  { namespaces: 'default-only', permission: 'by-record', subject: 'config' },
  [
    get('/v1/connect/intentions', (api) => api.listIntentions),
    get(matchPattern, (api) => api.matchIntentions, { isCopied: true }),
    get(checkPattern, (api) => api.checkIntention),
    get('/v1/connect/intentions/exact', (api) => api.getByNames),
    get('/v1/connect/intentions/', (api) => api.getById),
    get('/v1/internal/ui/gateway-intentions/', (api) => api.listForGateway, {
      permission: { resource: 'service', access: 'read', on: 'name-in-path' },
    }),
    get('/v1/internal/mesh/upstreams/', (api) => api.listAllowed, {
      permission: { resource: 'service', access: 'read', on: 'name-in-path' },
      isCopied: true,
      exposes: [matchPattern, '/v1/config/service-defaults/*'],
    }),
    ...stamped(
      (api) => api.replayChange,
      [
        put('/v1/connect/intentions/exact', (api) => api.putByNames),
        del('/v1/connect/intentions/exact', (api) => api.deleteByNames),
        post('/v1/connect/intentions', (api) => api.createWithId),
        put('/v1/connect/intentions/', (api) => api.updateById),
        del('/v1/connect/intentions/', (api) => api.deleteById),
      ],
    ),
  ],
)

interface AgentApi {
  readonly authorize: (context: AgentContext, call: Call) => Promise<ApiReply>
}

export const authorizeRoutes: readonly FeatureRoute<AgentApi, AgentContext>[] = answeredHere([
  featureRoutes<AgentApi, AgentContext>().post('/v1/agent/connect/authorize', (api) => api.authorize, {
    isForPrograms: true,
    namespaces: 'shared',
    scope: 'cluster',
    permission: 'by-record',
  }),
])
