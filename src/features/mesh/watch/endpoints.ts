/** Turns rows of `/v1/health/` and of prepared queries into endpoints. */
import type { Endpoint } from './proxy-state.ts'

export interface HealthRow {
  readonly Node: {
    readonly Node: string
    readonly Address: string
    readonly TaggedAddresses?: { readonly wan?: string } | null
  }
  readonly Service: {
    readonly ID: string
    readonly Address: string
    readonly Port: number
    readonly TaggedAddresses?: { readonly wan?: { readonly Address: string; readonly Port: number } } | null
    readonly Weights?: { readonly Passing: number; readonly Warning: number } | null
  }
  readonly Checks: readonly { readonly Status: string }[] | null
}

export interface EndpointRules {
  readonly onlyPassing: boolean
  /** The rows are of another datacenter. */
  readonly isRemote: boolean
}

/** Instances without a port cannot be reached, and are left out. */
export function endpointsOf(rows: readonly HealthRow[] | null, rules: EndpointRules): readonly Endpoint[] {
  return (rows ?? [])
    .map((row) => endpointOf(row, rules))
    .filter(({ port }) => port > 0)
    .sort((a, b) => compare(a.node, b.node) || compare(a.id, b.id))
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b))

function endpointOf(
  { Node, Service, Checks }: HealthRow,
  { onlyPassing, isRemote }: EndpointRules,
): Endpoint {
  const isPassing = (Checks ?? []).every(({ Status }) => Status === 'passing')
  const isUsable = (Checks ?? []).every(({ Status }) => Status === 'passing' || Status === 'warning')
  const weight = (isPassing ? Service.Weights?.Passing : Service.Weights?.Warning) ?? 1
  const wan = isRemote ? Service.TaggedAddresses?.wan : undefined
  return {
    node: Node.Node,
    id: Service.ID,
    address: wan?.Address || Service.Address || (isRemote && Node.TaggedAddresses?.wan) || Node.Address,
    port: wan?.Port || Service.Port,
    isHealthy: (onlyPassing ? isPassing : isUsable) && weight > 0,
    weight: Math.max(1, weight),
  }
}
