/** Token resolution code shared by servers and client agents. */
import { Usage } from '../../../access/usage.ts'
import type { AccessControl } from '../../../api/rights.ts'
import type { Clock } from '../../../base/clock.ts'
import { unknownAccessorId } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { denied, type Caller, type Callers } from '../../../ports/access.ts'
import type { AgentTokens } from '../../../ports/agent-tokens.ts'
import type { DenialRecorder } from '../../../ports/denials.ts'
import type { ConfigWithAcl } from '../settings.ts'
import { withRecoveryToken } from './recovery.ts'
import { isUnknownToken } from './remote-token-resolver.ts'

export interface AgentCallersParts {
  readonly config: Pick<ConfigWithAcl, 'acl' | 'datacenter' | 'primaryDatacenter' | 'nodeName'>
  readonly tokens: AgentTokens
  /** Records token use in trial mode. If undefined, permissions are enforced. */
  readonly usage: Usage | undefined
  readonly clock: Clock
  readonly log: Logger
}

export function accessControl(
  { acl, nodeName }: AgentCallersParts['config'],
  callers: Callers,
  denials: DenialRecorder,
): AccessControl {
  return { callers, denials, nodeName, isListingRestricted: acl.enableKeyListPolicy }
}

/** Adds trial mode and the recovery token. */
export function forAgent(callers: Callers, { config, usage, tokens, log }: AgentCallersParts): Callers {
  const used = usage ? inTrial(callers, usage) : callers
  const { of } = withRecoveryToken(used, { tokens, nodeName: config.nodeName, log })
  return { of, authorizerOf: (accessorId) => used.authorizerOf?.(accessorId) }
}

/** For trial mode, because applications may still send old tokens that were never checked before. */
const unknownToken: Caller = { accessorId: unknownAccessorId, authorizer: denied }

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
export function observeTokens(
  { acl }: Pick<ConfigWithAcl, 'acl'>,
  log: Logger,
  denials: DenialRecorder,
): Usage | undefined {
  if (!acl.enabled || !acl.trial) return undefined
  return new Usage((denial, { origin, isFirst }) => {
    denials.note(denial, origin)
    if (!isFirst || !denial.right) return
    const { resource, access, name, namespace } = denial.right
    log.warn('this request would be denied without trial mode', {
      token: denial.accessorId,
      permission: `${resource}:${access}`,
      name,
      ...(namespace && { namespace }),
    })
  })
}
