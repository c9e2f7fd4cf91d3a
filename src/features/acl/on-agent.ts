/** What every agent runs while access control is enabled: its own tokens. */
import type { AgentBasics, FeatureOnAgent } from '../feature.ts'
import { aclAgentHandlers } from './agent-token.ts'
import { withAcl } from './settings.ts'
import { OwnTokens } from './tokens/own-tokens.ts'

export async function openOnAgent(agent: AgentBasics): Promise<FeatureOnAgent> {
  const { tools } = agent
  const config = withAcl(agent.config)
  const log = tools.log.child({ area: 'acl' })
  const tokens = await OwnTokens.open(config, log)
  return {
    access: {
      tokens,
      async onClient(ask) {
        const { openOnClient } = await import('./on-client.ts')
        return openOnClient(ask, { config, tokens, clock: tools.clock, log })
      },
    },
    handlers: aclAgentHandlers(tokens),
    // A new token may be allowed to register what the old one was not.
    start: ({ local }) => tokens.onChange(() => local.syncSoon()),
    reconfigure: (next) => tokens.reconfigure(withAcl(next).acl),
  }
}
