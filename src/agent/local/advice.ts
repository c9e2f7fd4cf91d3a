/**
 * Warnings about registrations that probably do not do what was intended. Each is logged once, because applications repeat their
 * registrations.
 */
import { labelFault } from '../../domain/dns-label.ts'
import type { Logger } from '../../base/logger.ts'
import { addressFault } from '../../domain/service-address.ts'
import type { ServiceData } from '../../state/records.ts'
import { type HeldCheck, shortfalls } from './checks/held-check.ts'
import type { CheckDefinition } from '../../ports/local-services.ts'

export function adviseOnService(log: Logger, service: ServiceData, before: ServiceData | undefined): void {
  const { id, name, address } = service
  const fault = before?.name === name ? undefined : labelFault(name)
  if (fault) log.warn(`Service name ${fault}`, { service: name })
  const misplaced = before?.address === address ? undefined : addressFault(address)
  if (misplaced) log.warn(misplaced, { service: id })
}

/** `held`: the checks before the registration. */
export function adviseOnChecks(
  log: Logger,
  definitions: readonly CheckDefinition[],
  { asked, given, held }: Readonly<Record<'asked' | 'given', readonly HeldCheck[]>> & AdviceContext,
): void {
  for (const [at, { data }] of asked.entries()) {
    if (held.has(data.id)) continue
    for (const shortfall of shortfalls(definitions[at] as CheckDefinition))
      log.warn(`A check was registered with a value out of range: ${shortfall}`, { check: data.id })
  }
  const askedIds = new Set(asked.map(({ data }) => data.id))
  for (const { data } of given) {
    if (askedIds.has(data.id) || held.has(data.id)) continue
    log.warn('Another check has the same ID, so this one was renamed; give each check its own ID', {
      check: data.id,
      service: data.serviceId,
    })
  }
}

interface AdviceContext {
  readonly held: { has(checkId: string): boolean }
}

export function adviseOnTags(log: Logger, service: string): void {
  const remedy = 'unless they are an override, correct them with /v1/catalog/register'
  log.warn(`the catalog keeps other tags than this service's file has; ${remedy}`, { service })
}
