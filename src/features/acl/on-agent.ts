/** What every agent runs when ACLs are enabled: the management of its own tokens. */
import type { AgentTokens, IssuedTokens } from '../../ports/agent-tokens.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { AgentBasics, FeatureOnAgent } from '../feature.ts'
import { aclAgentHandlers } from './agent-token.ts'
import type { ClientAccess } from './on-client.ts'
import { withAcl } from './settings.ts'
import { OwnTokens } from './tokens/own-tokens.ts'

export interface AgentAccess extends FeatureOnAgent {
  /** The tokens that this agent uses itself. */
  readonly tokens: AgentTokens
  /** Starts resolving tokens on a client agent. `ask` sends a request to any server in the datacenter. */
  onClient(ask: ApiHandler, nodeId: string): Promise<ClientAccess>
}

/** The other tokens never register anything, and a sync takes time in proportion to the local services. */
const registeringPurposes = ['default', 'agent', 'config_file_service_registration'] as const

export async function openAccess(agent: AgentBasics, issued?: IssuedTokens): Promise<AgentAccess> {
  const { tools } = agent
  const config = withAcl(agent.config)
  const log = tools.log.child({ area: 'acl' })
  const tokens = await OwnTokens.open(config, log)
  if (issued) tokens.use(issued)
  return {
    tokens,
    async onClient(ask, nodeId) {
      const { openOnClient } = await import('./on-client.ts')
      return openOnClient(ask, nodeId, { config, tokens, clock: tools.clock, log })
    },
    handlers: aclAgentHandlers(tokens),
    // A new token may permit registrations that the old token did not.
    start: ({ local }) => tokens.onChange(() => local.syncSoon(), registeringPurposes),
    reconfigure: (next) => tokens.reconfigure(withAcl(next).acl),
  }
}
