/** Creates what an agent needs to look up the token of a request and its permissions. */
import { denied } from '../../../access/authorizers.ts'
import { Usage } from '../../../access/usage.ts'
import type { Clock } from '../../../base/clock.ts'
import { silentLogger, type Logger } from '../../../base/logger.ts'
import type { Caller, Callers } from '../../../ports/access.ts'
import type { AgentTokens } from '../../../ports/agent-tokens.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import type { AgentConfig } from '../../../config/config.ts'
import { PrimaryFallback } from './primary-fallback.ts'
import { withRecoveryToken } from './recovery.ts'
import { isUnknownToken, RemoteCallers } from './remote-token-resolver.ts'
import { UsageReporter } from './usage-reports.ts'
import { StateCallers } from './token-resolver.ts'

export interface AgentCallersParts {
  readonly config: Pick<AgentConfig, 'acl' | 'datacenter' | 'primaryDatacenter' | 'nodeName'>
  readonly tokens: AgentTokens
  /** Records token use in trial mode. If undefined, permissions are enforced. */
  readonly usage: Usage | undefined
  readonly clock: Clock
  readonly log: Logger
}

/** `ask` sends a request to any server of the datacenter. `endings` run when the agent stops. */
export function clientCallers(
  { ask, endings }: { readonly ask: ApiHandler; readonly endings: { push(end: () => void): void } },
  parts: AgentCallersParts,
): Callers {
  const { usage } = parts
  const callers = new RemoteCallers({ ...parts, ask, wallNowMs: Date.now }, parts.config)
  if (!usage) return forAgent(callers, parts)
  const reporter = new UsageReporter({ ...parts, usage, ask })
  endings.push(reporter.start())
  return forAgent(reporter.around(callers), parts)
}

export function serverCallers(registry: Registry, parts: AgentCallersParts): Callers {
  const { acl, datacenter, primaryDatacenter } = parts.config
  const wallNowMs = (): number => registry.nowMs()
  const copies = (): StateCallers => new StateCallers({ ...parts, registry, wallNowMs }, acl)
  if (primaryDatacenter === datacenter) return forAgent(copies(), parts)
  const ask: ApiHandler = (request) => registry.inDatacenter(primaryDatacenter, request)
  const remote = { ...parts, ask, wallNowMs }
  // Copies of tokens from before replication was disabled may be outdated, so the primary datacenter decides.
  if (!acl.replicatesTokens) return forAgent(new RemoteCallers(remote, parts.config), parts)
  // A server there that is behind may still have a token whose copy is deleted here. Replication logs outages.
  const primary = new RemoteCallers(
    { ...remote, log: silentLogger },
    { datacenter, acl: { ...acl, cacheMs: 0, downPolicy: 'deny' }, needsCurrent: true },
  )
  return forAgent(new PrimaryFallback({ copies: copies(), primary, clock: parts.clock }), parts)
}

function forAgent(callers: Callers, { config, usage, tokens, log }: AgentCallersParts): Callers {
  const used = usage ? inTrial(callers, usage) : callers
  return withRecoveryToken(used, { tokens, nodeName: config.nodeName, log })
}

/** For trial mode, because programs may still send old tokens that were never checked before. */
const unknownToken: Caller = { accessorId: 'unknown', authorizer: denied }

function inTrial(callers: Callers, usage: Usage): Callers {
  const findOrUnknown = async (found: Promise<Caller>): Promise<Caller> => {
    try {
      return usage.observed(await found)
    } catch (error) {
      if (isUnknownToken(error)) return usage.observed(unknownToken)
      throw error
    }
  }
  return {
    of(secret) {
      const found = callers.of(secret)
      return found instanceof Promise ? findOrUnknown(found) : usage.observed(found)
    },
  }
}

/** Undefined unless trial mode is on. */
export function observeTokens({ acl }: Pick<AgentConfig, 'acl'>, log: Logger): Usage | undefined {
  if (!acl.enabled || !acl.trial) return undefined
  return new Usage(({ accessorId, resource, access, name }) =>
    log.warn('without trial mode, a token would be denied this', {
      token: accessorId,
      permission: `${resource}:${access}`,
      name,
    }),
  )
}
