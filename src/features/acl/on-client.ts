/** What a client agent runs when ACLs are enabled: it resolves tokens through the servers. */
import type { AccessControl } from '../../api/rights.ts'
import type { Stop } from '../../base/stop.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { accessControl, forAgent, observeTokens, type AgentCallersParts } from './tokens/agent-callers.ts'
import { RemoteCallers } from './tokens/remote-token-resolver.ts'
import { UsageReporter } from './tokens/usage-reports.ts'

export interface ClientAccess {
  readonly control: AccessControl
  readonly stop: Stop
  /** Drops the cached permissions, when the agent has moved to another cluster. */
  readonly forget: () => void
}

/** `ask` sends a request to any server of the datacenter. */
export function openOnClient(
  ask: ApiHandler,
  { config, tokens, clock, log }: Omit<AgentCallersParts, 'usage'>,
): ClientAccess {
  const usage = observeTokens(config, log)
  const remote = new RemoteCallers({ ask, clock, log, wallNowMs: Date.now }, config)
  const reporter = usage && new UsageReporter({ usage, ask, clock, log })
  const callers = forAgent(reporter?.around(remote) ?? remote, { config, tokens, usage, clock, log })
  return {
    control: accessControl(config, callers),
    stop: reporter?.start() ?? (() => {}),
    forget: () => remote.forget(),
  }
}
