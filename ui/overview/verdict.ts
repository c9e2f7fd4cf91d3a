/** Chooses the overview's headline. Pure, so the cluster simulator can check it. */
import type {
  Check,
  NamespaceSummary,
  RaftConfiguration,
  SharedName,
  Timeline,
} from '../../sdk/src/gen/api.ts'
import { alive, causesOf, type Cause } from '../catalog/causes.ts'
import {
  isOfNotifications,
  isOfPeerings,
  needsAction,
  type ConditionGroup,
} from '../catalog/condition-groups.ts'
import { isUnseen } from '../catalog/service-verdict.ts'
import { downIn, incidentsOf, type Incident, type IncidentFacts } from '../incidents/incidents.ts'
import { failureOf } from '../incidents/suspect.ts'
import { isFailing, isProductionDown, type Hidden } from '../namespaces/health.ts'
import type { Imported } from '../peers/imports.ts'

export interface Server {
  readonly name: string
  readonly address: string
  readonly leads: boolean
  readonly voter: boolean
  readonly up: boolean
  /** The newest entry of its log; 0 or undefined if unknown. */
  readonly index: number | undefined
}

export interface Facts extends IncidentFacts {
  /** Undefined if the user may not see the servers. */
  readonly cluster: RaftConfiguration | undefined
  /** As reported by the leader, which knows the logs of the others. */
  readonly leadersView?: RaftConfiguration | undefined
  /** All checks that do not pass. */
  readonly failing: readonly Check[]
  readonly conditions: readonly ConditionGroup[]
  readonly timelineOf?: (node: string) => Timeline | undefined
  /** A request for nodes, services or servers has failed. */
  readonly isOutdated?: boolean
  /** A request that could reveal more trouble has no response. */
  readonly gap?: 'pending' | 'failed' | undefined
  /** The user may not see everything. */
  readonly isPartial?: boolean
  /** The agent has omitted some from these lists. */
  readonly lacksServices?: boolean
  readonly lacksNodes?: boolean
  /** The shared names without a healthy instance. */
  readonly sharedDown?: readonly Imported<SharedName>[]
  readonly otherNamespaces?: readonly NamespaceSummary[]
  /** The open namespace is marked as production. */
  readonly isProduction?: boolean
  readonly hidden?: Hidden | undefined
  /** The servers are nodes of `default`, so `nodes` says nothing about them. */
  readonly isOutsideDefault?: boolean
}

type Kind =
  | 'unknown'
  | 'no-leader'
  | 'servers-down'
  | 'failures'
  | 'shared-down'
  | 'production-outage'
  | 'everything-hidden'
  | 'services-hidden'
  | 'outage-elsewhere'
  | 'trouble-elsewhere'
  | 'servers-in-trouble'
  | 'health-outdated'
  | 'agents-in-trouble'
  | 'peerings'
  | 'notifications'
  | 'pending'
  | 'health-hidden'
  | 'visible-is-well'
  | 'all-is-well'

export interface Verdict {
  readonly kind: Kind
  readonly count: number
  readonly state: 'passing' | 'starting' | 'warning' | 'critical'
  readonly servers: readonly Server[]
  readonly causes: readonly Cause[]
  readonly incidents: readonly Incident[]
  readonly sharedDown: readonly Imported[]
  /** Of the open namespace: a service, a shared name or a node takes no traffic. */
  readonly hasOutage: boolean
  /** The other namespaces in which a service is down. */
  readonly downElsewhere: readonly string[]
  /** Those of them that are marked as production. */
  readonly productionDown: readonly NamespaceSummary[]
}

export function verdictOf(facts: Facts): Verdict {
  const { nodes, services, failing, timelineOf = () => undefined, sharedDown = [] } = facts
  const servers = facts.isOutsideDefault ? [] : serversOf(facts)
  const causes = causesOf(nodes, services, failing, timelineOf)
  const incidents = incidentsOf(causes, facts)
  const urgent = facts.conditions.filter(needsAction)
  const downElsewhere = (facts.otherNamespaces ?? [])
    .filter(({ DownServices }) => DownServices > 0)
    .map(({ Name }) => Name)
  const productionDown = (facts.otherNamespaces ?? []).filter(isProductionDown)
  const hasOutage = sharedDown.length > 0 || incidents.some(({ isOutage }) => isOutage)
  const found = { servers, incidents, sharedDown, hasOutage, downElsewhere, productionDown }
  const { kind, count = 0 } = kindOf(facts, found) ?? kindOfConditions(urgent) ?? calm(facts)
  const isRed = kind === 'no-leader' || downElsewhere.length > 0 || servers.some(isLost) || hasOutage
  const state =
    kind === 'pending'
      ? 'starting'
      : kind.endsWith('is-well')
        ? 'passing'
        : isRed && kind !== 'unknown'
          ? 'critical'
          : 'warning'
  return { kind, count, state, causes, ...found }
}

const isLost = ({ voter, up }: Server) => voter && !up

/** Only the loss of the leader takes priority over failing services. */
function kindOf(
  { cluster, isOutdated, isProduction, hidden }: Facts,
  {
    servers,
    incidents,
    sharedDown,
    hasOutage,
    downElsewhere,
    productionDown,
  }: Omit<Verdict, 'kind' | 'count' | 'state' | 'causes'>,
): { kind: Kind; count?: number } | undefined {
  if (isOutdated) return { kind: 'unknown' }
  if (cluster && !cluster.Servers.some(({ Leader }) => Leader)) return { kind: 'no-leader' }
  const localDown = downIn(incidents).length
  const isProductionDownHere = isProduction && localDown + sharedDown.length > 0
  if (productionDown.length > 0 && !isProductionDownHere)
    return { kind: 'production-outage', count: productionDown.length }
  const count = servers.filter(isLost).length
  const onlyServers = incidents.every(
    (each) =>
      !each.hasSpread && failureOf(each)?.kind === 'node' && servers.some(({ name }) => name === each.name),
  )
  if (sharedDown.length > 0 && localDown === 0) return { kind: 'shared-down', count: sharedDown.length }
  if (count > 0 && onlyServers) return { kind: 'servers-down', count }
  if (downElsewhere.length > 0 && !hasOutage) return { kind: 'outage-elsewhere', count: downElsewhere.length }
  if (incidents.length > 0) return { kind: 'failures' }
  return hidden && { kind: `${hidden}-hidden` }
}

function kindOfConditions(urgent: readonly ConditionGroup[]): { kind: Kind; count?: number } | undefined {
  const ofAgents = urgent.filter((each) => !isOfNotifications(each) && !isOfPeerings(each))
  const count = new Set(ofAgents.flatMap(({ servers }) => servers)).size
  if (count > 0) return { kind: 'servers-in-trouble', count }
  if (ofAgents.some(({ code }) => code === 'health-outdated')) return { kind: 'health-outdated' }
  if (urgent.some(isOfPeerings)) return { kind: 'peerings' }
  if (ofAgents.length === 0) return urgent.length > 0 ? { kind: 'notifications' } : undefined
  // A row counts more nodes than it names.
  const named = new Set(ofAgents.flatMap(({ nodes }) => nodes)).size
  return { kind: 'agents-in-trouble', count: Math.max(named, ...ofAgents.map((each) => each.count)) }
}

function calm({ gap, isPartial, services, otherNamespaces = [] }: Facts): { kind: Kind; count?: number } {
  const count = otherNamespaces.filter(isFailing).length
  if (count > 0) return { kind: 'trouble-elsewhere', count }
  if (gap) return { kind: gap === 'failed' ? 'unknown' : 'pending' }
  const unseen = services.filter(({ verdict }) => isUnseen(verdict)).length
  if (unseen > 0) return { kind: 'health-hidden', count: unseen }
  return { kind: isPartial ? 'visible-is-well' : 'all-is-well' }
}

/** Combines Raft and gossip. */
function serversOf({ cluster, leadersView, nodes }: Facts): readonly Server[] {
  const indexes = new Map(leadersView?.Servers.map(({ ID, LastIndex }) => [ID, LastIndex]))
  const up = new Set(nodes.filter(({ state }) => state === alive).map(({ id }) => id))
  const servers = (cluster?.Servers ?? []).map(({ ID, Node, Address, Leader, Voter }) => ({
    name: Node,
    address: Address,
    leads: Leader,
    voter: Voter,
    up: up.has(ID),
    index: indexes.get(ID),
  }))
  return servers.toSorted((a, b) => a.name.localeCompare(b.name, undefined, { numeric: true }))
}
