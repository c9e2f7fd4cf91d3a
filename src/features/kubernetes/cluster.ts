/** The agent's view of the Kubernetes cluster, and the instances derived from it. */
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { Listeners } from '../../base/listeners.ts'
import { compareKeys, compareText } from '../../base/order.ts'
import { isInNamespaces } from './annotations.ts'
import { isRefusal, type ApiServer } from './api-server.ts'
import { podUidOf, type Entries, type Entry } from './difference.ts'
import { collisionsOf } from './collisions.ts'
import { byId, planOf, type Instance, type Plan } from './instances.ts'
import { Mirror } from './mirror.ts'
import {
  keyOf,
  nodes,
  pendingKinds,
  services,
  slices,
  type Endpoint,
  type NodeAddresses,
  type RawObject,
  type Service,
  type Slice,
} from './objects.ts'
import { PendingObjects } from './pending.ts'
import type { KubernetesSettings } from './settings.ts'

export interface DesiredState {
  /** Keyed by instance ID. */
  readonly instances: ReadonlyMap<string, Instance>
  /** The names of all registered Services, including those without instances. */
  readonly names: ReadonlySet<string>
  readonly terminating: ReadonlySet<string>
  /** The IDs of stored instances to keep, because an agent that syncs other namespaces may need them. */
  readonly foreign: ReadonlySet<string>
  readonly problems: readonly string[]
}

const identityTimeoutMs = 5_000

/** Selects every Service that an agent with other settings could register, under its bare name. */
const anySelection = {
  excludeNamespaces: [],
  registerByDefault: true,
  registerClusterIp: true,
  servicePrefix: '',
  namespaceSuffix: false,
  nodePortAddress: 'external-first',
} satisfies Partial<KubernetesSettings>

export class Cluster {
  readonly changes = new Listeners()
  readonly services: Mirror<Service>
  readonly slices: Mirror<Slice>
  readonly mirrors: readonly (Mirror<Service> | Mirror<Slice> | Mirror<NodeAddresses>)[]
  readonly #server: ApiServer
  readonly #nodes: Mirror<NodeAddresses>
  /** Not among `mirrors`: the sync goes on if it may not list these. */
  readonly #pending: readonly PendingObjects[]
  readonly #settings: KubernetesSettings
  /** Both maps are keyed by Service key. A cached plan is dropped when one of its inputs changes. */
  readonly #slicesOf = new Map<string, Set<Slice>>()
  readonly #plans = new Map<string, Plan>()

  constructor(server: ApiServer, settings: KubernetesSettings, clock: Clock) {
    const parts = { server, clock, onChange: () => this.changes.notify() }
    this.#server = server
    this.#settings = settings
    this.services = new Mirror(services, { ...parts, onObject: (key) => this.#plans.delete(key) })
    this.slices = new Mirror(slices, {
      ...parts,
      onObject: (_, before, after) => this.#replaceSlice(before, after),
    })
    this.#nodes = new Mirror(nodes, { ...parts, onObject: () => this.#dropNodePorts() })
    this.#pending = pendingKinds.map(
      (kind) => new PendingObjects(kind, { ...parts, onStuck: (namespace) => this.#dropPlansIn(namespace) }),
    )
    this.mirrors = [this.services, this.slices, ...(settings.register ? [this.#nodes] : [])]
  }

  async run(cancellation: Cancellation): Promise<void> {
    const all = this.#settings.register
      ? [...this.mirrors, ...this.#pending.map(({ mirror }) => mirror)]
      : this.mirrors
    for (const pending of this.#pending) cancellation.onCancel(() => pending.stop())
    await Promise.all(all.map((mirror) => mirror.run(cancellation)))
  }

  refresh(): void {
    for (const mirror of this.mirrors) mirror.refresh()
  }

  get isCurrent(): boolean {
    return this.mirrors.every(({ isCurrent }) => isCurrent)
  }

  /** When the API server started failing, or Infinity if it is working. */
  get failingSinceMs(): number {
    return Math.min(...this.mirrors.map(({ failure }) => failure?.sinceMs ?? Infinity))
  }

  /** Identifies the cluster without needing another permission: every cluster has this Service from its creation. */
  get id(): string | undefined {
    return this.services.objects.get('default/kubernetes')?.uid
  }

  /** Returns undefined if the namespace is unreadable, because the RBAC role does not allow it. `id` alone then identifies the cluster. */
  async readKubeSystemId(): Promise<string | undefined> {
    const asking = { timeoutMs: identityTimeoutMs, cancellation: new Cancellation() }
    const found = await this.#server
      .ask<RawObject>('/api/v1/namespaces/kube-system', asking)
      .catch(() => undefined)
    return found?.metadata?.uid
  }

  wanted(stored: Entries): DesiredState {
    for (const [key, service] of this.services.objects) {
      if (!this.#plans.has(key)) this.#plans.set(key, this.#planOf(key, service))
    }
    // Services may share a name and a pod. Sorting makes the same Service win on every agent.
    const sorted = [...this.#plans].toSorted(compareKeys)
    const plans = sorted.map(([, plan]) => plan)
    const instances = byId(
      plans.flatMap((plan) => plan.instances),
      (id) => stored.get(id)?.service,
    )
    const foreign = this.#liveInOtherNamespaces(
      [...stored.values()].filter(({ service }) => !instances.has(service.ID)),
    )
    const forbidden = this.#pending.flatMap(({ mirror }) =>
      isRefusal(mirror.failure?.error, 403) ? mirror.kind.resource : [],
    )
    return {
      instances: foreign.length === 0 ? instances : new Map([...instances, ...this.#withReadiness(foreign)]),
      names: new Set(plans.flatMap(({ name }) => name ?? [])),
      terminating: new Set(plans.flatMap(({ terminating }) => terminating)),
      foreign: new Set(foreign.map(({ service }) => service.ID)),
      problems: [
        ...[...new Set(foreign.map(namespaceOf))].map(foreignProblem),
        ...plans.flatMap(({ problems }) => problems),
        ...collisionsOf(sorted),
        ...(forbidden.length > 0 ? [pendingProblem(forbidden.join(', '))] : []),
      ],
    }
  }

  /** Excludes instances that no Service provides any more: no agent would manage them, so they would stay healthy forever. */
  #liveInOtherNamespaces(entries: readonly Entry[]): readonly Entry[] {
    const outside = entries.filter((entry) => !isInNamespaces(namespaceOf(entry), this.#settings))
    if (outside.length === 0) return []
    const settings = {
      ...this.#settings,
      ...anySelection,
      namespaces: [...new Set(outside.map(namespaceOf))],
    }
    const possible = [...this.services.objects].flatMap(([key, service]) =>
      (service.type === 'LoadBalancer' ? [false, true] : [false]).flatMap(
        (loadBalancerPods) => this.#planOf(key, service, { ...settings, loadBalancerPods }).instances,
      ),
    )
    const byPlace = Map.groupBy(
      possible.flatMap(({ namespace, service: { Service: name, Address, Port, Meta } }) =>
        [Address, Meta?.['external-k8s-ref-uid']].map((pod) => ({
          name,
          place: `${namespace} ${pod} ${Port}`,
        })),
      ),
      ({ place }) => place,
    )
    return outside.filter((entry) => {
      const { Service: stored, Address, Port } = entry.service
      const namespace = namespaceOf(entry)
      // The agent that registered it may have another prefix and suffix.
      return byPlace
        .get(`${namespace} ${podUidOf(entry) ?? Address} ${Port}`)
        ?.some(({ name }) => stored.endsWith(name) || stored.endsWith(`${name}-${namespace}`))
    })
  }

  /** A pod that keeps crashing also keeps its endpoint, so the health of these instances must follow their pods. */
  #withReadiness(entries: readonly Entry[]): readonly (readonly [id: string, Instance])[] {
    const byPod = new Map<string | undefined, Endpoint>()
    for (const endpoint of [...this.slices.objects.values()].flatMap(({ endpoints }) => endpoints)) {
      const uid = endpoint.target?.uid
      // With `publishNotReadyAddresses`, another Service lists the same pod as ready.
      if (uid && byPod.get(uid)?.isReady !== false) byPod.set(uid, endpoint)
    }
    return entries.flatMap((entry) => {
      const { service } = entry
      const endpoint = byPod.get(podUidOf(entry))
      if (!endpoint) return []
      return [
        [
          service.ID,
          { namespace: namespaceOf(entry), service, idWithPort: service.ID, endpoints: [endpoint] },
        ],
      ]
    })
  }

  #planOf(key: string, service: Service, settings = this.#settings): Plan {
    const own = [...(this.#slicesOf.get(key) ?? [])].toSorted((a, b) => compareText(a.name, b.name))
    return planOf(service, own, {
      settings,
      nodes: this.#nodes.objects,
      stuckOf: (each) => this.#pending.flatMap((pending) => pending.stuckOf(each) ?? [])[0],
    })
  }

  #replaceSlice(before: Slice | undefined, after: Slice | undefined): void {
    for (const slice of [before, after]) {
      if (!slice) continue
      const key = keyOf({ namespace: slice.namespace, name: slice.service })
      const own = this.#slicesOf.get(key) ?? new Set()
      if (slice === after) own.add(slice)
      else own.delete(slice)
      if (own.size > 0) this.#slicesOf.set(key, own)
      else this.#slicesOf.delete(key)
      this.#plans.delete(key)
    }
  }

  #dropPlansIn(namespace: string): void {
    for (const key of this.#plans.keys()) if (key.startsWith(`${namespace}/`)) this.#plans.delete(key)
  }

  #dropNodePorts(): void {
    for (const key of this.#plans.keys()) {
      if (this.services.objects.get(key)?.type === 'NodePort') this.#plans.delete(key)
    }
  }
}

const namespaceOf = ({ service }: Entry): string => service.Meta?.['external-k8s-ns'] ?? ''

const pendingProblem = (resources: string): string =>
  `The agent is not allowed to watch ${resources}, so a Service whose pods never start may raise no alert; add list and watch on ${resources} to its ClusterRole`

const foreignProblem = (namespace: string): string =>
  `The instances from the namespace ${namespace} are no longer in sync with their Services, because this agent's settings exclude it; ` +
  'give all agents of this kubernetes.node the same namespaces, or deregister those instances'
