/** Turns rows of `/v1/health/` and of prepared queries into endpoints. */
import { plainHost } from '../../../base/ip.ts'
import { compareText } from '../../../base/order.ts'
import { realStatus } from '../../../domain/protected-status.ts'
import {
  candidateOf,
  chosenCandidateOf,
  failoverOrder,
  trafficWeights,
  worstStatus,
  type Health,
} from '../../../domain/traffic.ts'
import type { Endpoint, TargetState } from './proxy-state.ts'

export interface HealthRow {
  readonly Node: {
    readonly Node: string
    readonly Address: string
    readonly TaggedAddresses?: { readonly wan?: string } | null
  }
  readonly Service: {
    readonly ID: string
    readonly PeerName?: string
    readonly Address: string
    readonly Port: number
    readonly TaggedAddresses?: { readonly wan?: { readonly Address: string; readonly Port: number } } | null
    readonly Weights?: { readonly Passing: number; readonly Warning: number } | null
  }
  readonly Checks: readonly { readonly Status: string; readonly Output?: string }[] | null
  readonly Protected?: boolean
}

/** Whether a shared name has given this row. Its instance belongs to another mesh, or to none. */
export const isImported = ({
  Service,
}: {
  readonly Service: Pick<HealthRow['Service'], 'ID' | 'PeerName'>
}): boolean => !!Service.PeerName

export interface EndpointRules {
  /** Undefined for the rows of a prepared query, which has already evaluated their checks. */
  readonly onlyPassing: boolean | undefined
  /** Whether the rows come from another datacenter. */
  readonly isRemote: boolean
}

/** The rows belong to one target. Instances without a port are unreachable, and are omitted. */
export function endpointsOf(
  rows: readonly HealthRow[] | null,
  { onlyPassing, isRemote }: EndpointRules,
): readonly Endpoint[] {
  const instances = (rows ?? [])
    .map((row) => ({
      place: placeOf(row, isRemote),
      candidate:
        onlyPassing === undefined
          ? chosenCandidateOf(healthOf(row))
          : candidateOf(healthOf(row), onlyPassing),
    }))
    .filter(({ place }) => place.port > 0)
  const weightOf = trafficWeights(instances, ({ candidate }) => candidate)
  return instances
    .map((each): Endpoint => {
      const weight = weightOf(each)
      const isKept = weight > 0 && each.candidate.standing === 'kept'
      return { ...each.place, isHealthy: weight > 0, weight: Math.max(1, weight), ...(isKept && { isKept }) }
    })
    .sort((a, b) => compareText(a.node, b.node) || compareText(a.id, b.id))
}

export function healthOf({
  Service,
  Checks,
  Protected = false,
}: Pick<HealthRow, 'Checks' | 'Protected'> & {
  readonly Service: Pick<HealthRow['Service'], 'Weights'>
}): Health {
  return {
    status: worstStatus((Checks ?? []).map((check) => ({ status: realStatus(check, Protected) }))),
    isProtected: Protected,
    weights: { passing: Service.Weights?.Passing ?? 1, warning: Service.Weights?.Warning ?? 1 },
  }
}

function placeOf(
  { Node, Service }: HealthRow,
  isRemote: boolean,
): Pick<Endpoint, 'node' | 'id' | 'address' | 'port'> {
  const wan = isRemote ? Service.TaggedAddresses?.wan : undefined
  return {
    node: Node.Node,
    id: Service.ID,
    address: plainHost(
      wan?.Address || Service.Address || (isRemote && Node.TaggedAddresses?.wan) || Node.Address,
    ),
    port: wan?.Port || Service.Port,
  }
}

export const isReallyHealthy = ({ isHealthy, isKept }: Endpoint): boolean => isHealthy && !isKept

/** The targets of a resolver in the order in which calls try them. */
export function inFailoverOrder(targets: readonly TargetState[]): readonly TargetState[] {
  return failoverOrder(targets, ({ endpoints, isLost }) => !isLost && endpoints.some(isReallyHealthy))
}
