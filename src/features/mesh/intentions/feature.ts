/** Intentions: who may call whom. */
import type { AgentContext } from '../../../api/agent-context.ts'
import type { Call } from '../../../api/call.ts'
import { bindFeatureRoutes } from '../../../api/routing/route.ts'
import { invariant } from '../../../base/invariant.ts'
import type { ApiHandler, ApiReply } from '../../../ports/request.ts'
import type { Layer } from '../../../ports/route.ts'
import type { AgentBasics, Feature, FeatureOnAgent } from '../../feature.ts'
import { isMeshEnabled } from '../settings.ts'
import type * as Authorize from './authorize.ts'
import type { DefaultPolicy } from './intention.ts'
import {
  authorizeRoutes,
  checkPattern,
  defaultPolicyHeader,
  intentionRoutes,
  matchPattern,
} from './routes.ts'
import { intentionSettings, ownDefaultPolicy } from './settings.ts'

export const intentions: Feature = {
  name: 'mesh/intentions',
  namespaces: 'default-only',
  settings: intentionSettings,
  routes: [...intentionRoutes, ...authorizeRoutes],
  open: async (agent) => openOnAgent(agent),
  server: () => import('./server.ts'),
}

function openOnAgent({ config }: AgentBasics): FeatureOnAgent {
  const ownPolicy = ownDefaultPolicy(config)
  const isEnabled = isMeshEnabled(config)
  let ask: ApiHandler | undefined
  let loaded: typeof Authorize | undefined
  async function authorize(_: AgentContext, call: Call): Promise<ApiReply> {
    invariant(ask !== undefined, 'features start before the agent serves HTTP')
    loaded ??= await import('./authorize.ts')
    return loaded.authorize({ ask, ownPolicy, isEnabled }, call)
  }
  return {
    handlers: (core) => bindFeatureRoutes(authorizeRoutes, { authorize }, core),
    ...(ownPolicy && { fromPrograms: withDefaultPolicy(ownPolicy) }),
    start({ catalog }) {
      ask = catalog
      return () => {}
    },
  }
}

/** Makes server responses consistent with this agent's `authorize` endpoint. */
function withDefaultPolicy(policy: DefaultPolicy): Layer {
  return (next) => (request) => {
    const { pattern } = request.route
    if (pattern === checkPattern)
      return next({ ...request, query: `default-policy=${policy}&${request.query}` })
    if (pattern !== matchPattern) return next(request)
    return next(request).then((reply) => ({
      ...reply,
      headers: { ...reply.headers, [defaultPolicyHeader]: policy },
    }))
  }
}
