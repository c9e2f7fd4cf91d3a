/** Something that may be the cause of failures. Suspects that explain each other form a tree, whose root is an incident. */
import type { Timeline } from '../../sdk/src/gen/api.ts'
import type { Cause } from '../catalog/causes.ts'
import type { Vertex } from '../graph/calls.ts'
import type { TrafficEvent } from '../history/events.ts'
import { isFailure, type State } from '../parts/vocabulary.ts'

export type Subject =
  /** A node or service whose own health fails. */
  | { readonly kind: 'failure'; readonly failure: Cause }
  /** `count` of the `total` nodes or services in a zone, or on a host, fail. */
  | {
      readonly kind: 'zone' | 'host'
      readonly of: 'nodes' | 'services'
      readonly count: number
      readonly total: number
    }
  /** A service that is called, but has no instances or is in maintenance. */
  | { readonly kind: 'upstream'; readonly state: Vertex['State'] }
  /** Denies needed calls to `name`. `source` is undefined if the default policy does, or if the servers do not say. */
  | {
      readonly kind: 'intention'
      readonly source: string | undefined
      readonly count: number
      readonly change: TrafficEvent | undefined
    }

export interface Suspect {
  readonly key: string
  readonly name: string
  readonly subject: Subject
  readonly state: State
  /** Undefined if the history does not say. */
  readonly since: number | undefined
  /** The services whose calls fail because of it. */
  readonly callers: Set<string>
  explainedBy?: Suspect
}

/** A failure that was stored below format level 11 has no start. Then that of the outage is the earliest one known. */
export const startOf = ({ IncidentSince, StateSince, OutageSince = StateSince }: Timeline): number =>
  IncidentSince ? Date.parse(IncidentSince) : Math.min(Date.parse(StateSince), Date.parse(OutageSince))

export function suspectOf(failure: Cause): Suspect {
  const { kind, name, state, timeline } = failure
  // Gossip reports a failed node before the history does.
  const since = timeline && isFailure(timeline.State) ? startOf(timeline) : undefined
  return {
    key: `${kind} ${name.toLowerCase()}`,
    name,
    subject: { kind: 'failure', failure },
    state,
    since,
    callers: new Set(),
  }
}

export const failureOf = ({ subject }: Pick<Suspect, 'subject'>): Cause | undefined =>
  subject.kind === 'failure' ? subject.failure : undefined

export function rootOf(suspect: Suspect): Suspect {
  let root = suspect
  while (root.explainedBy) root = root.explainedBy
  return root
}

/** Checks have different intervals, so a victim may be noticed before its cause. */
export const leadMsMax = 5 * 60_000
const lagMsMax = 30 * 60_000

/** An old fault does not explain a new failure, nor a new fault an old one. */
export function isTimely(cause: Pick<Suspect, 'since'>, victim: Suspect): boolean {
  if (victim.since === undefined) return true
  return (
    cause.since !== undefined &&
    victim.since >= cause.since - leadMsMax &&
    victim.since <= cause.since + lagMsMax
  )
}

/** The first plausible explanation stands. */
export function explain(victim: Suspect, cause: Suspect): void {
  if (!victim.explainedBy && rootOf(cause) !== victim && isTimely(cause, victim)) victim.explainedBy = cause
}
