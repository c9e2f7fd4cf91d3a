/** What a client agent runs when ACLs are enabled: it resolves tokens through the servers. */
import { clientRowsMax } from '../../access/denial-table.ts'
import type { Call } from '../../api/call.ts'
import { noteDenial, tokenOf, type AccessControl } from '../../api/rights.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { emptyLookup } from '../../ports/denials.ts'
import type { ApiHandler } from '../../ports/request.ts'
import { Denials } from './denials/recorder.ts'
import { reportDenials } from './denials/reports.ts'
import { accessControl, forAgent, observeTokens, type AgentCallersParts } from './tokens/agent-callers.ts'
import { RemoteCallers } from './tokens/remote-token-resolver.ts'
import { UsageReporter } from './tokens/usage-reports.ts'

export interface ClientAccess {
  readonly control: AccessControl
  /** For a read that the cache has answered with nothing. It does not wait for the token's permissions. */
  readonly noteEmpty: (call: Call) => void
  readonly stop: Stop
  /** Drops the cached permissions, when the agent has moved to another cluster. */
  readonly forget: () => void
}

/** `ask` sends a request to any server of the datacenter. */
export function openOnClient(
  ask: ApiHandler,
  nodeId: string,
  { config, tokens, clock, log }: Omit<AgentCallersParts, 'usage'>,
): ClientAccess {
  const denials = new Denials(config.nodeName, clientRowsMax, clock)
  const usage = observeTokens(config, log, denials)
  const remote = new RemoteCallers({ ask, clock, log, wallNowMs: Date.now }, config)
  const reporter = usage && new UsageReporter({ usage, ask, clock, log })
  const callers = forAgent(reporter?.around(remote) ?? remote, { config, tokens, usage, clock, log })
  const control = accessControl(config, callers, denials)
  const noteEmpty = async ({ request, rest }: Call): Promise<void> => {
    const { route, namespace } = request
    const denial =
      route.looksUp && emptyLookup(await callers.of(tokenOf(request)), route.looksUp, rest, namespace)
    if (denial) noteDenial(control, request, denial)
  }
  const self = { id: nodeId, node: config.nodeName }
  return {
    control,
    // A token that has been deleted meanwhile is refused at its next request.
    noteEmpty: (call) => void noteEmpty(call).catch(() => {}),
    stop: stopAll([reporter?.start(), reportDenials({ denials, self, ask, clock, log })]),
    forget: () => remote.forget(),
  }
}
