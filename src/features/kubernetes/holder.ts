/** The value of a lock's key. It outlives the lock, and so proves which cluster owns the node. Pure. */
import { isDeepStrictEqual } from 'node:util'
import type { Direction } from './marks.ts'
import type { KubernetesSettings } from './settings.ts'

/** A record that 0.5.0 wrote has only the first two fields. */
export interface Holder {
  readonly Agent?: string | undefined
  /** The UID of the Service `default/kubernetes`, which needs no further permission, but may be deleted. */
  readonly Cluster?: string | undefined
  /** The UID of the namespace `kube-system`, if an agent could read it. */
  readonly KubeSystem?: string | undefined
  readonly Settings?: SharedSettings | undefined
  /** A 0.5.0 agent once held this lock, and left objects without a datacenter annotation. */
  readonly OwnsUnmarked?: boolean | undefined
}

/** The settings on which all agents of one lock must agree, by their names under `kubernetes`. */
export type SharedSettings = Readonly<Record<string, unknown>>

export function sharedSettings(settings: KubernetesSettings, direction: Direction): SharedSettings {
  if (direction === 'export')
    return { export_namespace: settings.exportNamespace, export_tag: settings.exportTag }
  return {
    namespaces: settings.namespaces.toSorted(),
    exclude_namespaces: settings.excludeNamespaces.toSorted(),
    register_by_default: settings.registerByDefault,
    register_cluster_ip: settings.registerClusterIp,
    service_prefix: settings.servicePrefix ?? '',
    namespace_suffix: settings.namespaceSuffix,
    tag: settings.tag,
    node_port_address: settings.nodePortAddress,
    load_balancer_pods: settings.loadBalancerPods,
  }
}

export function disagreements(own: SharedSettings, { Agent, Settings = {} }: Holder): readonly string[] {
  return Object.entries(own)
    .filter(([name, value]) => name in Settings && !isDeepStrictEqual(value, Settings[name]))
    .map(
      ([name, value]) =>
        `kubernetes.${name} is ${JSON.stringify(value)} here, but ${JSON.stringify(Settings[name]).slice(0, 256)} at ${Agent}, ` +
        'which holds the lock; give both the same settings, or each its own kubernetes.node',
    )
}

/** An unknown ID is never considered different. */
export const differ = (a: string | undefined, b: string | undefined): boolean =>
  a !== undefined && b !== undefined && a !== b

export const isSameCluster = (a: Holder, b: Holder): boolean =>
  a.KubeSystem && b.KubeSystem ? a.KubeSystem === b.KubeSystem : !differ(a.Cluster, b.Cluster)

const textOf = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined)

/** Anyone with write permission can change the key, so its value is not trusted. */
export function holderIn(base64: string): Holder {
  try {
    const { Agent, Cluster, KubeSystem, Settings, OwnsUnmarked } = JSON.parse(
      Buffer.from(base64, 'base64').toString(),
    ) as Holder
    return {
      Agent: textOf(Agent),
      Cluster: textOf(Cluster),
      KubeSystem: textOf(KubeSystem),
      Settings: { ...Settings },
      OwnsUnmarked: OwnsUnmarked === true || Settings === undefined,
    }
  } catch {
    return {}
  }
}
