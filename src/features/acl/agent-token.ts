/** Replaces the tokens that this agent uses itself. */
import { tokenPurposes, type AgentTokens, type TokenPurpose } from '../../ports/agent-tokens.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import { decodeBody, object, text } from '../../records/decode.ts'
import type { AgentContext } from '../../api/agent-context.ts'
import type { Call } from '../../api/call.ts'
import { emptyReply } from '../../api/replies.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import { aclAgentRoutes } from './routes.ts'

export interface AgentTokenContext {
  readonly tokens: AgentTokens
}

export interface AgentTokenApi {
  readonly setAgentToken: typeof setAgentToken
}

export function aclAgentHandlers(tokens: AgentTokens): Handlers<AgentContext> {
  return () => bindFeatureRoutes(aclAgentRoutes, { setAgentToken }, { tokens })
}

const readToken = object({ Token: text })

const olderNames = new Map<string, TokenPurpose>([
  ['acl_token', 'default'],
  ['acl_agent_token', 'agent'],
  ['acl_agent_master_token', 'agent_recovery'],
  ['agent_master', 'agent_recovery'],
  ['acl_replication_token', 'replication'],
  ['dns_token', 'dns'],
])

async function setAgentToken({ tokens }: AgentTokenContext, { request, rest }: Call): Promise<ApiReply> {
  const { Token: secret } = decodeBody(request.body, readToken)
  const purpose = olderNames.get(rest) ?? tokenPurposes.find((known) => known === rest)
  if (!purpose) throw failure('api.not-found', { reason: `Token ${JSON.stringify(rest)} is unknown` })
  await tokens.set(purpose, secret)
  return emptyReply
}
