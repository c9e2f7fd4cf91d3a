/**
 * Explains outages by an upstream that has lost only some instances, such as a database whose primary fails while its replica passes.
 * Most callers survive such a loss, so this is the weakest evidence, and both must have begun at about the same time. Pure.
 */
import { takesNoTraffic } from '../catalog/causes.ts'
import type { Listed } from '../catalog/listed.ts'
import { isUsed, type Calls } from '../graph/calls.ts'
import type { Event } from '../history/events.ts'
import { isOutage } from '../parts/vocabulary.ts'
import { changeNaming } from './changes.ts'
import { explain, failureOf, leadMsMax, type Suspect } from './suspect.ts'

export function explainByDegradedUpstreams(
  suspects: readonly Suspect[],
  calls: Calls,
  events: readonly Event[],
): void {
  const byService = Map.groupBy(
    suspects.flatMap((cause) =>
      servicesHitBy(cause).map((upstream) => ({ cause, upstream, id: calls.named(upstream.Name)?.ID })),
    ),
    ({ id }) => id,
  )
  for (const victim of suspects) {
    const [failure, { since }] = [failureOf(victim), victim]
    if (victim.explainedBy || since === undefined || !failure?.service || !takesNoTraffic(failure)) continue
    const candidates = calls
      .outOf(calls.named(victim.name)?.ID ?? '')
      .filter((edge) => isUsed(edge) && calls.isNeeded(edge) && !calls.fails(edge))
      .flatMap(({ To }) => byService.get(To) ?? [])
      .filter(({ cause, upstream }) => !outranks(changeNaming(victim.name, since, events), cause, upstream))
      .map(({ cause }) => ({ cause, gapMs: Math.abs((cause.since ?? Infinity) - since) }))
      .filter(({ gapMs }) => gapMs <= leadMsMax)
    for (const { cause } of candidates.sort((a, b) => a.gapMs - b.gapMs)) explain(victim, cause)
  }
}

/**
 * A large service nearly always lacks an instance. It would take the blame when a bad key breaks its caller,
 * and the user would undo an innocent change. Against a change that names the victim, an upstream stays the
 * cause only if it lost at least half of its instances, and the victim had worked with that change until then.
 */
function outranks(change: Event | undefined, { since = 0 }: Suspect, { decisive }: Listed): boolean {
  const { critical, warning, passing } = decisive.instances
  return change !== undefined && (critical < passing + warning || change.at > since)
}

/** The services that have a critical instance because of it. An instance with a warning still takes calls. */
function servicesHitBy(suspect: Suspect): readonly Listed[] {
  const { service, checks = [], affected = [] } = failureOf(suspect) ?? {}
  if (service) return checks.some(({ Status }) => Status === 'critical') ? [service] : []
  return isOutage(suspect.state) ? affected : []
}
