/** The clusters of an upstream: one for each resolver of its chain, or several if the resolver has a failover. */
import type { Chain, ChainResolver } from '../chain/chain.ts'
import type { MeshEntry } from '../entries/kinds/mesh.ts'
import type { LoadBalancer } from '../entries/kinds/service-resolver.ts'
import { inFailoverOrder } from '../watch/endpoints.ts'
import type { Endpoint, TargetState, UpstreamState } from '../watch/proxy-state.ts'
import type { EnvoyJson, Resource } from './resource.ts'
import { balancerFields, connectionFields, withEndpoints, type Cluster } from './clusters.ts'
import { extension, resource, rulesText, withdrawal } from './json.ts'
import { memoized } from './memo.ts'
import { meshClientTls, tlsParameters } from './tls.ts'

/** The cluster that routes refer to for one resolver. */
export interface ResolverCluster {
  readonly name: string
  readonly resolver: ChainResolver
  readonly loadBalancer: LoadBalancer | undefined
  /** The clusters that have endpoints, in failover order. Without failover there is only one, called `name`. */
  readonly members: readonly { readonly name: string; readonly targetId: string }[]
}

/** Keyed by the name of the resolver's node. */
export const resolverClusters: (chain: Chain) => ReadonlyMap<string, ResolverCluster> = memoized(
  (chain: Chain) => {
    const clusters = new Map<string, ResolverCluster>()
    const prefix = chain.customizationHash && `${chain.customizationHash}~`
    for (const [node, { resolver, loadBalancer }] of Object.entries(chain.nodes)) {
      if (!resolver) continue
      const name = prefix + (chain.targets[resolver.target]?.name ?? resolver.target)
      const targetIds = [resolver.target, ...(resolver.failover?.targets ?? [])]
      const members = targetIds.map((targetId, index) => ({
        name: targetIds.length > 1 ? `failover-target~${index}~${name}` : name,
        targetId,
      }))
      clusters.set(node, { name, resolver, loadBalancer, members })
    }
    return clusters
  },
)

/** Tries its members in order. */
export const aggregateCluster: (cluster: ResolverCluster) => Resource = memoized(
  ({ name, members }: ResolverCluster) =>
    resource('cluster', name, {
      lb_policy: 'CLUSTER_PROVIDED',
      cluster_type: extension('envoy.clusters.aggregate', 'clusters.aggregate.v3.ClusterConfig', {
        clusters: members.map((member) => member.name),
      }),
    }),
)

/** How one proxy calls one upstream. Reuse the object as long as nothing in it changes. */
export interface Caller {
  /** The service whose leaf certificate the proxy presents. */
  readonly service: string
  readonly mesh: MeshEntry | undefined
  /** Limits and passive health checks. */
  readonly fields: EnvoyJson
  /** These two fields only apply to a prepared query. A chain has its own values. */
  readonly protocol: string
  readonly connectTimeoutMs: number | undefined
}

/** A mesh gateway pins a connection to one instance, even if that instance is drained or others are added. */
const gatewayConnectionMs = 30_000

const meshCluster = memoized(
  (
    caller: Caller,
    chain: Chain | undefined,
    of: ResolverCluster | undefined,
    name: string,
    sni: string,
    uris: string,
    lifetimeMs: number | undefined,
  ): Cluster => ({
    name,
    fields: {
      ...connectionFields(
        chain?.protocol ?? caller.protocol,
        of?.resolver.connectTimeoutMs ?? caller.connectTimeoutMs,
        lifetimeMs,
      ),
      ...balancerFields(of?.loadBalancer),
      ...caller.fields,
      transport_socket: meshClientTls(caller.service, caller.mesh, {
        sni,
        identities: uris.split(' ').filter(Boolean),
      }),
    },
    fallback: withdrawal(
      chain ? [chain.serviceName] : [],
      rulesText([tlsParameters(caller.mesh?.tls?.outgoing)]),
    ),
  }),
)

/** Whether a later member takes priority. The aggregate cluster keeps its order, because reordering would drop its connections. */
function isPassedOver(
  targetId: string,
  { members }: ResolverCluster,
  targets: ReadonlyMap<string, TargetState>,
): boolean {
  const all = members.flatMap((each) => targets.get(each.targetId) ?? [])
  const at = all.findIndex((each) => each === targets.get(targetId))
  return at >= 0 && inFailoverOrder(all.slice(at))[0] !== all[at]
}

/** The clusters whose instances cannot be read, except those in lost datacenters whose traffic goes to a failover target. */
export function unknownClusters({ chain, targets }: UpstreamState): string[] {
  return [...(chain ? resolverClusters(chain).values() : [])].flatMap((cluster) =>
    cluster.members
      .filter(({ targetId }) => targets.get(targetId)?.isUnknown)
      .filter(({ targetId }) => !targets.get(targetId)?.isLost || !isPassedOver(targetId, cluster, targets))
      .map(({ name }) => name),
  )
}

const withheld = memoized((endpoints: readonly Endpoint[]): readonly Endpoint[] =>
  endpoints.some(({ isHealthy }) => isHealthy)
    ? endpoints.map((each) => ({ ...each, isHealthy: false }))
    : endpoints,
)

export const upstreamClusters: (upstream: UpstreamState, caller: Caller) => readonly Resource[] = memoized(
  ({ chain, targets }: UpstreamState, caller: Caller) => {
    const member = (name: string, targetId: string, of?: ResolverCluster): Resource[] => {
      const { sni = '', identities = [], endpoints = [], gatewayMode } = targets.get(targetId) ?? {}
      const offered = of && isPassedOver(targetId, of, targets) ? withheld(endpoints) : endpoints
      const lifetimeMs = gatewayMode ? gatewayConnectionMs : undefined
      const cluster = meshCluster(caller, chain, of, name, sni, identities.join(' '), lifetimeMs)
      return withEndpoints(cluster, offered)
    }
    if (!chain) return [...targets.values()].flatMap(({ id, sni }) => member(sni, id))
    return [...resolverClusters(chain).values()].flatMap((cluster) => [
      ...cluster.members.flatMap(({ name, targetId }) => member(name, targetId, cluster)),
      ...(cluster.members.length > 1 ? [aggregateCluster(cluster)] : []),
    ])
  },
)
