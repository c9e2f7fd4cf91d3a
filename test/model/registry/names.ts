/** The names of the model in the cluster. Runs share a cluster, so each has names of its own. */
import { randomUUID } from 'node:crypto'
import { owners, type InstanceKey, type Node } from '../spec/world.ts'
import type { Site } from './site.ts'

/** A sidecar listens this far above the port of its instance. */
export const sidecarOffset = 10_000

export class Names {
  readonly site: Site
  readonly prefix: string
  /** The namespace that each request names. */
  readonly choice: string | undefined
  /** Where the run is. Undefined in `default`, which alone has the mesh. */
  readonly namespace: string | undefined
  readonly limitedToken = { AccessorID: randomUUID(), SecretID: randomUUID() }
  /** By the name of the session. */
  readonly sessionIds = new Map<string, string>()
  /** The IDs that the sync gives to pods, by those in the model. */
  readonly podIds = new Map<string, string>()

  constructor(site: Site, prefix: string, choice?: string) {
    this.choice = choice
    this.namespace = choice ?? site.options.home
    this.site = site
    this.prefix = prefix
  }

  /** For services, IDs, keys, sessions and queries. */
  real(name: string): string {
    return this.prefix + name
  }

  instanceId({ node, id }: InstanceKey): string {
    return (node === 'k8s' && this.podIds.get(id)) || this.real(id)
  }

  /** Undefined for sidecars, and for names that are not of this run. */
  inModel(name: string): string | undefined {
    for (const [id, real] of this.podIds) if (real === name) return id
    const isOurs = name.startsWith(this.prefix) && !name.endsWith('-sidecar-proxy')
    return isOurs ? name.slice(this.prefix.length) : undefined
  }

  node(node: Node): string {
    if (owners[node] === 'agent' || node === 'k8s') return node
    return owners[node] === 'cluster' ? this.site.address(node) : this.real(node)
  }

  nodeInModel(name: string): Node {
    return (Object.keys(owners) as Node[]).find((node) => this.node(node) === name) ?? (name as Node)
  }

  sessionOf(id: string | undefined): string | undefined {
    return [...this.sessionIds].find(([, each]) => each === id)?.[0] ?? id
  }
}
