/**
 * Selects what a watch has to announce in each of its namespaces, and combines that into the input of one
 * planner. A `Selection` sees one registry, so its rows get their namespace only here. Pure.
 */
import { defaultNamespace } from '../../domain/namespace.ts'
import type { Steps } from '../../base/steps.ts'
import { authorizerIn, type Authorizer } from '../../ports/access.ts'
import type { StateReader } from '../../state/index.ts'
import { foldCase } from '../../state/topics.ts'
import { healthOfNode } from './evidence.ts'
import type { UnhealthyTimelines } from './failures.ts'
import type { FilterRow, WatchFilter } from './filter.ts'
import { HostNamespaces } from './host-namespaces.ts'
import { isOfHost, oncePerHost } from './hosts.ts'
import type { Ending, PlanInput } from './planner.ts'
import {
  isCondition,
  namespaceOf,
  ownerKey,
  withoutNamespace,
  type Announced,
  type Failure,
} from './records.ts'
import { refreshed, Selection, type Selected, type SelectionContext } from './selection.ts'
import { isUnderSilence } from './silences/covering.ts'

/** The registries as one watch sees them at one moment. */
export interface Sight extends Pick<SelectionContext, 'root' | 'viewer' | 'nowMs'> {
  /** All namespaces, whether or not the watch covers them. */
  readonly states: ReadonlyMap<string, StateReader>
}

interface Context extends Sight, Omit<SelectionContext, 'state' | 'filter' | 'outages'> {
  readonly outages: readonly Announced[]
}

/** By namespace. */
export type Unhealthy = ReadonlyMap<string, UnhealthyTimelines>

export const viewerIn = (viewer: Authorizer | undefined, namespace: string): Authorizer | undefined =>
  viewer && authorizerIn(viewer, namespace)

/** Reports reach the leader for all namespaces together, so the selection of `default` has all conditions. */
const selectedIn = (row: Failure): string => (isCondition(row) ? defaultNamespace : namespaceOf(row))

export function refreshedIn({ states, viewer }: Sight, row: Failure): Failure {
  const state = states.get(selectedIn(row))
  if (state) return refreshed({ state, viewer: viewerIn(viewer, namespaceOf(row)) }, row)
  return row.facts ? { ...row, facts: { ...row.facts, ...healthOfNode } } : row
}

export function isSilencedIn({ states, root, nowMs }: Sight, row: Failure): boolean {
  const state = states.get(namespaceOf(row))
  return state !== undefined && isUnderSilence({ state, root, nowMs }, row)
}

export class Coverage {
  readonly #namespace: string | undefined
  readonly #filter: WatchFilter
  /** The services that the filter names, and that a namespace has had. */
  readonly #seen = new WeakMap<StateReader, readonly string[]>()

  constructor(namespace: string | undefined, filter: WatchFilter) {
    this.#namespace = namespace
    this.#filter = filter
  }

  covers(namespace: string): boolean {
    return (this.#namespace ?? namespace) === namespace
  }

  *situation(context: Context, unhealthy: Unhealthy): Steps<PlanInput> {
    const { root, states, nowMs, announced } = context
    const hosts = new HostNamespaces(context)
    const parts = yield* this.#select(context, unhealthy, hosts)
    const placed = (namespace: string, row: Failure): Failure =>
      namespace === defaultNamespace
        ? hosts.labelled(row)
        : {
            ...row,
            namespace,
            ...(isOfHost(root, states.get(namespace) ?? root, row, nowMs) && { isOfHost: true }),
          }
    const isSilenced = (row: Failure): boolean => isSilencedIn(context, row)
    const all = (list: 'failing' | 'fallbacks'): readonly Failure[] =>
      oncePerHost(
        [...parts].flatMap(([name, part]) => part[list].map((row) => placed(name, row))),
        { root, announced, isSilenced },
      )
    const endingOf = (row: Failure): Ending | undefined => {
      const name = selectedIn(row)
      if (!states.has(name)) return { reason: 'deregistered', since: 0 }
      if (!this.covers(name) && !isCondition(row)) return { reason: 'excluded', since: 0 }
      return parts.get(name)?.endingOf(row)
    }
    return {
      nowMs,
      announced,
      failing: all('failing'),
      fallbacks: all('fallbacks'),
      returns: [...parts].flatMap(([name, { returns }]) =>
        returns.map(({ row, since }) => ({ row: placed(name, row), since })),
      ),
      isTimedByMatch: this.#filter.readsHealth,
      isSilenced,
      refreshed: (row) => refreshedIn(context, row),
      endingOf,
    }
  }

  *#select(
    context: Context,
    unhealthy: Unhealthy,
    hosts: HostNamespaces,
  ): Steps<ReadonlyMap<string, Selected>> {
    const rows = Map.groupBy(context.announced, selectedIn)
    const outages = Map.groupBy(context.outages, namespaceOf)
    const parts = new Map<string, Selected>()
    for (const [name, state] of context.states) {
      const [timelines, isCovered] = [unhealthy.get(name), this.covers(name)]
      // Conditions belong to `default`, but any watch may subscribe to them.
      if (!timelines || !(isCovered || name === defaultNamespace)) continue
      const announced = (rows.get(name) ?? [])
        .filter((row) => isCovered || isCondition(row))
        .map((row) => (isCondition(row) ? row : withoutNamespace(row)))
      const selection = new Selection({
        ...context,
        state,
        announced,
        viewer: viewerIn(context.viewer, name),
        outages: new Set(outages.get(name)?.map(withoutNamespace).map(ownerKey)),
        conditions: name === defaultNamespace ? context.conditions : undefined,
        filter: {
          ...this.#filter,
          matches: (row) => isCovered && this.#matches(row, name, hosts),
          services: this.#expectedIn(name, state, announced),
        },
      })
      parts.set(name, yield* selection.situation(timelines))
    }
    return parts
  }

  #matches(row: FilterRow, namespace: string, hosts: HostNamespaces): boolean {
    const subject = { node: row.Node, serviceId: row.ServiceID, checkId: row.CheckID }
    const values = namespace === defaultNamespace ? hosts.forFilter(subject) : [[namespace]]
    return values.some((Namespaces) => this.#filter.matches({ ...row, Namespace: namespace, Namespaces }))
  }

  /** A filter such as `ServiceName == web and Healthy < 2` must not page for each namespace that never had `web`. */
  #expectedIn(name: string, state: StateReader, announced: readonly Failure[]): readonly string[] {
    const { services, namespaces, countsHealthy } = this.#filter
    if (!countsHealthy || [defaultNamespace, this.#namespace, ...namespaces].includes(name)) return services
    const known = [...(this.#seen.get(state) ?? []), ...announced.map(({ serviceName }) => serviceName)]
    const folded = new Set(known.map(foldCase))
    const expected = services.filter((each) => folded.has(foldCase(each)) || state.remembersService(each))
    this.#seen.set(state, expected)
    return expected
  }
}
