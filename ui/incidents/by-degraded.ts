/**
 * Explains outages by an upstream that has lost only some instances, such as a database whose primary fails while its replica passes.
 * Most callers survive such a loss, so this is the weakest evidence, and both must have begun at about the same time. Pure.
 */
import { takesNoTraffic } from '../catalog/causes.ts'
import { isUsed, type Calls } from '../graph/calls.ts'
import { isOutage } from '../parts/vocabulary.ts'
import { explain, failureOf, leadMsMax, type Suspect } from './suspect.ts'

export function explainByDegradedUpstreams(suspects: readonly Suspect[], calls: Calls): void {
  const byService = Map.groupBy(
    suspects.flatMap((cause) => servicesHitBy(cause).map((name) => ({ cause, id: calls.named(name)?.ID }))),
    ({ id }) => id,
  )
  for (const victim of suspects) {
    const [failure, { since }] = [failureOf(victim), victim]
    if (victim.explainedBy || since === undefined || !failure?.service || !takesNoTraffic(failure)) continue
    const candidates = calls
      .outOf(calls.named(victim.name)?.ID ?? '')
      .filter((edge) => isUsed(edge) && calls.isNeeded(edge) && !calls.fails(edge))
      .flatMap(({ To }) => byService.get(To) ?? [])
      .map(({ cause }) => ({ cause, gapMs: Math.abs((cause.since ?? Infinity) - since) }))
      .filter(({ gapMs }) => gapMs <= leadMsMax)
    for (const { cause } of candidates.sort((a, b) => a.gapMs - b.gapMs)) explain(victim, cause)
  }
}

/** The services that have a critical instance because of it. An instance with a warning still takes calls. */
function servicesHitBy(suspect: Suspect): readonly string[] {
  const { service, checks = [], affected = [] } = failureOf(suspect) ?? {}
  if (service) return checks.some(({ Status }) => Status === 'critical') ? [suspect.name] : []
  return isOutage(suspect.state) ? affected.map(({ Name }) => Name) : []
}
