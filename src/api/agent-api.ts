/** Handles requests about one agent, and forwards all others. */
import type { ClassifiedHandler } from '../ports/route.ts'
import type { AgentContext } from './agent-context.ts'
import { agentRoutes } from './routing/agent-routes.ts'
import { dispatcher, type DispatchParts } from './dispatch.ts'
import { withHeartbeatRights } from './heartbeat-rights.ts'
import { bindRoutes, type Handlers } from './routing/route.ts'

interface AgentApiParts extends AgentContext, DispatchParts {
  /** The handlers of the features that run on this agent. */
  readonly features?: readonly Handlers<AgentContext>[]
}

export function createAgentApi({
  routes,
  log,
  access,
  features = [],
  ...context
}: AgentApiParts): ClassifiedHandler {
  const bound = [...bindRoutes(agentRoutes, context), ...features.flatMap((handlers) => handlers(context))]
  return dispatcher(bound, { routes, log, access: access && withHeartbeatRights(access, context) })
}

/** Combines both APIs: requests about this agent are handled here, all others by the registry. */
export function joinApis(apis: {
  readonly agent: ClassifiedHandler
  readonly registry: ClassifiedHandler
}): ClassifiedHandler {
  return (request) =>
    request.route.answeredBy === 'this-agent' ? apis.agent(request) : apis.registry(request)
}
