/** The endpoint that explains whether one service can reach another. */
import { answeredHere, featureRoutes, type FeatureRoute } from '../../../api/routing/route.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import type { AgentBasics, AgentPorts, Feature, FeatureOnAgent } from '../../feature.ts'
import type * as handlers from './handlers.ts'

const { get } = featureRoutes<typeof handlers, handlers.ExplainContext>()

const routes: readonly FeatureRoute<typeof handlers, handlers.ExplainContext>[] = answeredHere([
  get('/v1/agent/connect/explain', (api) => api.explainConnection, {
    namespaces: 'default-only',
    permission: 'by-record',
    exposes: [
      '/v1/agent/connect/ca/roots',
      '/v1/agent/self',
      '/v1/agent/services',
      '/v1/catalog/gateway-services/',
      '/v1/config/',
      '/v1/connect/intentions/match',
      '/v1/discovery-chain/',
      '/v1/health/connect/',
      '/v1/health/service/',
    ],
  }),
])

export const explanations: Feature = {
  name: 'mesh/explain',
  namespaces: 'default-only',
  routes,
  open: (agent) => Promise.resolve(openExplanations(agent)),
}

function openExplanations({ config, tools }: AgentBasics): FeatureOnAgent {
  // The first request may arrive before `serve` runs.
  const api = Promise.withResolvers<ApiHandler>()
  let pool: AgentPorts['pool'] | undefined
  const members = () => pool?.members() ?? []
  const context = { api: api.promise, config, clock: tools.clock, members, running: [] }
  return {
    handlers: () =>
      routes.map((route) => [
        route,
        async (call) => {
          await pool?.whole.wait()
          return route.handler(await import('./handlers.ts'))(context, call)
        },
      ]),
    start(agent) {
      pool = agent.pool
      return () => {}
    },
    serve(ports) {
      api.resolve(ports.api)
      return Promise.resolve(() => {})
    },
  }
}
