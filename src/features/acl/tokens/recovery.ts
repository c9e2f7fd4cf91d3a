import type { Caller, Callers } from '../../../ports/access.ts'
import type { AgentTokens } from '../../../ports/agent-tokens.ts'
import type { Logger } from '../../../base/logger.ts'
import { PolicyCompiler } from './policy-compiler.ts'

/**
 * Also accepts the recovery token (`acl.tokens.agent_recovery`), which works while no server is reachable. It grants access to
 * this agent and read access to nodes.
 */
export function withRecoveryToken(
  callers: Callers,
  {
    tokens,
    nodeName,
    log,
  }: { readonly tokens: AgentTokens; readonly nodeName: string; readonly log: Logger },
): Callers {
  const rules = `agent ${JSON.stringify(nodeName)} { policy = "write" } node_prefix "" { policy = "read" }`
  const policy = { name: 'agent recovery', rules, record: undefined }
  const recovery: Caller = {
    accessorId: `agent-recovery:${nodeName}`,
    authorizer: new PolicyCompiler('deny', log).compile([policy]),
  }
  return { of: (secret) => (tokens.isRecovery(secret) ? recovery : callers.of(secret)) }
}
