/**
 * Changes that the catalog rejects because their token lacks a permission, or because its quota is exceeded.
 */
import { andMore } from '../../../../base/list-some.ts'
import type { Condition } from '../../../../domain/condition.ts'
import { isOwnMaintenance, nodeMaintenanceId } from '../../../../domain/check-ids.ts'
import type { CheckData } from '../../../../state/records.ts'
import type { CatalogChange, NodeContents } from './compare.ts'
import { namesOf } from './foreign-changes.ts'
import { type ChangeTokens, isDenial, type Refusal, type SentChange, type SyncLog } from './types.ts'

/**
 * Services are updated with the token of their registration. Removals and the node use the agent's token,
 * written as '', so that it can clean up after a registration's token is deleted. A request has one token, so
 * checks with different ones are split. `formerToken` is tried if the first is denied.
 */
export function withTokens(changes: readonly CatalogChange[], tokens: ChangeTokens): SentChange[] {
  const former = (formerToken: string | undefined): Pick<SentChange, 'formerToken'> =>
    formerToken ? { formerToken } : {}
  const formerOfCheck = ({ id = '', serviceId = '' } = {}): Pick<SentChange, 'formerToken'> =>
    former(tokens.formerOf?.('check', id) ?? tokens.formerOf?.('service', serviceId))
  return changes.flatMap((change) => {
    if (change.kind !== 'register') return { change, token: '' }
    const { service, checks } = change
    const byToken = Map.groupBy(checks, (check) => tokens.forCheck(check))
    if (!service)
      return Array.from(byToken, ([token, some]) => ({
        change: { ...change, checks: some },
        token,
        ...formerOfCheck(some[0]),
      }))
    // A service must not be in the catalog without its checks, or it would count as healthy.
    return {
      change,
      token: tokens.forService(service.id),
      ...former(tokens.formerOf?.('service', service.id)),
    }
  })
}

/**
 * An agent without a valid token could not put its node into maintenance, so it may fall back to the token of
 * the operator who asked for that. The maintenance check gets a request of its own, so that this token writes
 * nothing else.
 */
export function withCallerToken(sent: SentChange, callerToken: string | undefined): SentChange[] {
  const { change } = sent
  if (!callerToken) return [sent]
  if (change.kind === 'deregister-check' && change.id === nodeMaintenanceId) return [{ ...sent, callerToken }]
  // Node maintenance is a node check, which never travels with a service.
  if (change.kind !== 'register' || change.service) return [sent]
  return Array.from(
    Map.groupBy(change.checks, ({ id, type }) => id === nodeMaintenanceId && type === 'maintenance'),
    ([isMaintenance, checks]) => ({
      ...sent,
      change: { ...change, checks },
      ...(isMaintenance && { callerToken }),
    }),
  )
}

/**
 * The part of a change that the agent's own token may send when the service's token is denied: new results of
 * the checks that the catalog has, and the start of maintenance for a service that it has. Anything else,
 * such as moving a check to another service, needs the service's permission.
 */
export function resultsIn(change: CatalogChange, known: NodeContents): SentChange | undefined {
  if (change.kind !== 'register') return undefined
  const checks = change.checks.flatMap((check) => {
    const { id, serviceId, status, output } = check
    const before = known.checks.get(id)
    if (!before) return isOwnMaintenance(check) && known.services.has(serviceId) ? check : []
    const isNew = before.serviceId === serviceId && (before.status !== status || before.output !== output)
    return isNew ? { ...before, status, output } : []
  })
  return checks.length > 0 ? asResults(checks) : undefined
}

export function asResults(checks: readonly CheckData[]): SentChange {
  return { change: { kind: 'register', service: undefined, checks }, token: '', isResults: true }
}

interface Denial extends Refusal {
  readonly token: string
  readonly callerToken: string | undefined
  /**
   * The service is definitely not in the catalog, so the catalog cannot show a wrong health status for it.
   */
  readonly isUnlisted: boolean
  /** The token did not exist at the first attempt. It may be new, and not have reached the servers yet. */
  readonly mayBeLate: boolean
}

const isOverQuota = (refusal: Refusal | undefined): boolean => refusal?.code === 'over-quota'

export class Denials {
  readonly #log: SyncLog
  /** The denials, keyed by names such as `service web`. */
  readonly #denied = new Map<string, Denial>()

  constructor(log: SyncLog) {
    this.#log = log
  }

  /** For each rejected entry, the reason. */
  reasons(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#denied, ([name, { reason }]) => [name, reason]))
  }

  /** Returns conditions for the services and checks whose tokens are rejected. */
  conditions(effect: string): Condition[] {
    // Not for the quota, which no token would cure, nor for a token that may still appear. A rejected change
    // of the node itself hides no health status.
    const all = [...this.#denied].filter(
      ([name, denial]) => isDenial(denial) && !denial.mayBeLate && /^(?:service|check) /.test(name),
    )
    return Array.from(
      Map.groupBy(all, ([, { isUnlisted }]) => isUnlisted),
      ([isUnlisted, some]) => {
        const [name, { reason, token }] = some[0] as [string, Denial]
        // The agent's token can take over the results of a listed service, but cannot register one that came
        // with a token of its own.
        const remedy =
          isUnlisted && token !== ''
            ? 'register it with a valid token'
            : "register it with a valid token, or give this agent one with 'proconsul acl set-agent-token agent TOKEN'"
        const message = `the catalog rejects ${name}${andMore(some.length - 1)} (${reason}), ${isUnlisted ? 'so it cannot be discovered' : effect}; ${remedy}`
        return { code: isUnlisted ? 'registration-refused' : 'catalog-refuses', message }
      },
    )
  }

  /** Whether the quota has rejected something. */
  get isOverQuota(): boolean {
    return [...this.#denied.values()].some(isOverQuota)
  }

  /**
   * Whether sending the change again is pointless, because it was rejected with the same tokens. It then
   * waits for the next read, instead of costing a request at each local change.
   */
  has({ change, token, callerToken }: SentChange, known: NodeContents): boolean {
    // Health must not wait, and the agent's own token may still deliver it.
    if (resultsIn(change, known)) return false
    // Results of registered checks are accepted even when the quota is exceeded.
    const hasResults = change.kind === 'register' && change.checks.some(({ id }) => known.checks.has(id))
    return namesOf(change).some((name) => {
      const denial = this.#denied.get(name)
      return (
        denial?.token === token && denial.callerToken === callerToken && !(isOverQuota(denial) && hasResults)
      )
    })
  }

  /**
   * `refusal`: undefined if the catalog accepted the change. Returns true if the token may simply not have
   * propagated yet.
   */
  note(
    { change, token, callerToken }: SentChange,
    refusal: Refusal | undefined,
    isUnlisted = false,
  ): boolean {
    let mayBeLate = false
    const remedy = isOverQuota(refusal) ? 'this agent will retry later' : remedyFor(change)
    for (const name of namesOf(change)) {
      const before = this.#denied.get(name)
      if (refusal === undefined) {
        if (this.#denied.delete(name)) this.#log.info('the catalog now accepts this change', { change: name })
        continue
      }
      // Each reason is logged once. The numbers in the quota's message change all the time, so they do not
      // count.
      const isKnown = isOverQuota(refusal) ? isOverQuota(before) : before?.reason === refusal.reason
      if (!isKnown)
        this.#log.warn(`the catalog rejects this change; ${remedy}`, { change: name, reason: refusal.reason })
      // A service may be registered a moment before its token exists. That excuse holds only once, and not
      // for a service in the catalog, whose token has worked before.
      mayBeLate = isUnlisted && refusal.code === 'bad-token' && !before
      this.#denied.set(name, { ...refusal, token, callerToken, isUnlisted, mayBeLate })
    }
    return mayBeLate
  }

  /** Forgets entries that are up to date again. */
  keepOnly(changes: readonly SentChange[]): void {
    const names = new Set(changes.flatMap(({ change }) => namesOf(change)))
    for (const name of this.#denied.keys()) if (!names.has(name)) this.#denied.delete(name)
  }
}

function remedyFor(change: CatalogChange): string {
  const isOfService =
    change.kind === 'register' && (change.service ?? change.checks.find(({ serviceId }) => serviceId !== ''))
  return isOfService
    ? "register the service with a token that has 'service:write' ('token' in a file, 'docker.token' for a container)"
    : "give this agent a token with 'node:write' ('proconsul acl set-agent-token')"
}
