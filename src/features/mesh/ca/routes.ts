/** The endpoints of the CA. */
import type { AgentContext } from '../../../api/agent-context.ts'
import { operatorWrite } from '../../../api/routing/permissions.ts'
import { answeredHere, featureRoutes, sharing, type FeatureRoute } from '../../../api/routing/route.ts'
import type { AgentCertificates } from './agent/certificates.ts'
import type { CaContext } from './api/context.ts'
import type * as handlers from './api/handlers.ts'
import { agentRootsPath, configurationPath, intermediatePath, rootsPath, signPath } from './paths.ts'

const leafPath = '/v1/agent/connect/ca/leaf/'

const { get, put, post } = featureRoutes<typeof handlers, CaContext>()

export const serverRoutes: readonly FeatureRoute<typeof handlers, CaContext>[] = sharing(
  { namespaces: 'shared', scope: 'cluster' },
  [
    get(rootsPath, (api) => api.listAllRoots, { permission: 'none', isCopied: true }),
    ...sharing({ permission: operatorWrite }, [
      get(configurationPath, (api) => api.readConfiguration),
      put(configurationPath, (api) => api.setConfiguration, { retry: 'never' }),
      post(intermediatePath, (api) => api.signIntermediate, {
        retry: 'always',
        exposes: [configurationPath],
      }),
    ]),
    post(signPath, (api) => api.signLeaf, {
      permission: 'by-record',
      retry: 'always',
      exposes: [leafPath],
    }),
  ],
)

const here = featureRoutes<AgentCertificates, AgentContext>()

export const agentRoutes: readonly FeatureRoute<AgentCertificates, AgentContext>[] = answeredHere([
  here.get(agentRootsPath, (agent) => agent.listRoots, {
    namespaces: 'shared',
    scope: 'cluster',
    permission: 'none',
  }),
  here.get('/v1/agent/connect/ca/leaves', (agent) => agent.listLeaves, {
    namespaces: 'default-only',
    permission: 'by-record',
    exposes: ['/v1/agent/services'],
  }),
  here.get(leafPath, (agent) => agent.readLeaf, {
    namespaces: 'default-only',
    permission: { resource: 'service', access: 'write', on: 'name-in-path' },
  }),
])
