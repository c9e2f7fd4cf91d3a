/** A namespace as DNS sees it: its own records, and the names of the cluster's agents and servers. */
import { failure } from '../../base/failure.ts'
import { isOfAgent } from '../../domain/agent-node.ts'
import { defaultNamespace, type PortRule } from '../../domain/namespace.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { isPeer } from '../../dns/answer/peer-place.ts'
import type { DeclaredName } from '../../dns/declared-name.ts'
import {
  pending,
  type Directory,
  type Node,
  type Pending,
  type Scope,
} from '../../dns/directory/directory.ts'
import type { RemoteDirectory } from '../../dns/directory/remote-directory.ts'
import type { Query, Topic } from '../../state/index.ts'

export interface Directories {
  readonly ofDefault: Directory
  /** Undefined unless the agent knows that the namespace exists in this datacenter. */
  of(namespace: string): Directory | undefined
  /** Asks a server about any namespace. In one that does not exist, no name does. */
  readonly remote: RemoteDirectory
  /** Calls `run` when `of` has another result. */
  onChange(namespace: string, run: () => void): Stop
}

/** Only the remote directory covers several namespaces, and needs the name. */
type Ask<T> = (
  directory: Pick<RemoteDirectory, 'instances' | 'node' | 'declared' | 'addressOwner'>,
  namespace?: string,
) => Query<T>

type NodeResult = { readonly node: Node } | undefined | Pending

export class NamespacedDirectory implements Directory {
  readonly namespace: string | undefined
  readonly rule: PortRule
  readonly #all: Directories
  /** Whether a label has named the namespace, rather than the agent's configuration. */
  readonly #isFromLabel: boolean

  constructor(all: Directories, rule: PortRule, label?: string) {
    const name = label ?? rule.namespace
    this.rule = rule
    this.#all = all
    this.#isFromLabel = label !== undefined
    this.namespace = name === defaultNamespace ? undefined : name
  }

  forLabel(name: string): Directory {
    return new NamespacedDirectory(this.#all, this.rule, name)
  }

  instances(service: string, datacenter?: string): ReturnType<Directory['instances']> {
    const { namespace } = this
    const own = (): ReturnType<Directory['instances']> =>
      this.#query(datacenter, (directory, name) => directory.instances(service, datacenter, name))
    if (service !== 'consul' || namespace === undefined || isPeer(datacenter)) return own()
    // Hosts find the servers by this name, even while their default namespace is missing.
    if (!this.#isFromLabel || datacenter !== undefined)
      return this.#all.ofDefault.instances(service, datacenter)
    // A mistyped label must not resolve. If the namespace exists, asking a server opens its view, and the
    // lookup is repeated.
    if (!this.#all.of(namespace)) return own()
    const servers = this.#all.ofDefault.instances(service)
    return servers.topics.length > 0
      ? { ...servers, topics: [...servers.topics, `@${namespace} exists `] }
      : servers
  }

  /**
   * An agent has its name in all namespaces, so that `ssh` and the targets of `consul.service` work on a dev
   * host. An external node of `default` has not, or dev would reach production's database by its node's name.
   */
  node(name: string, datacenter?: string): ReturnType<Directory['node']> {
    const { namespace } = this
    const ask: Ask<NodeResult> = (directory, each) => directory.node(name, datacenter, each)
    // A peering belongs to one namespace. A peer of that name in `default` may be another cluster.
    if (isPeer(datacenter)) return this.#query(datacenter, ask)
    const own = this.#queryAny(datacenter, ask)
    if (namespace === undefined) return own
    const isMissing = datacenter === undefined && !this.#all.of(namespace)
    if (own.run().value !== undefined || (isMissing && this.#isFromLabel)) return own
    const shared = this.#all.ofDefault.node(name, datacenter)
    const { value } = shared.run()
    const found = value === pending || (value && isOfAgent(value.node)) ? value : undefined
    if (!found && isMissing) throw failure('namespace.unknown', { name: namespace })
    return resultOf([own, shared], found)
  }

  addressOwner(address: string): ReturnType<Directory['addressOwner']> {
    const { ofDefault } = this.#all
    if (this.namespace === undefined) return ofDefault.addressOwner(address)
    // Most addresses are not ours, and must still reach the recursors while the namespace is missing.
    if (!this.#all.of(this.namespace)) return resultOf([], undefined)
    const own = this.#query(undefined, (directory) => directory.addressOwner(address))
    if (own.run().value !== undefined) return own
    const shared = ofDefault.addressOwner(address)
    const { value: owner } = shared.run()
    if (owner === pending || owner?.kind !== 'node')
      return resultOf([own, shared], owner === pending ? owner : undefined)
    const node = this.node(owner.name)
    const { value } = node.run()
    // This namespace may have an unrelated external node of that name, at another address.
    const found = value === pending ? value : value && isOfAgent(value.node) ? owner : undefined
    return resultOf([own, shared, node], found)
  }

  declared(declaration: DeclaredName, name: string, scope: Scope): ReturnType<Directory['declared']> {
    return this.#query(scope.datacenter, (directory, namespace) =>
      directory.declared(declaration, name, scope, namespace),
    )
  }

  datacenters(list: 'seen' | 'complete'): ReturnType<Directory['datacenters']> {
    return this.#all.ofDefault.datacenters(list)
  }

  watch(topics: readonly Topic[], run: () => void): Stop {
    const all = this.#all
    if (!topics.some((topic) => topic.startsWith('@'))) return all.ofDefault.watch(topics, run)
    const once = (): void => {
      stop()
      run()
    }
    const watchOne = (topic: Topic): readonly (Stop | undefined)[] => {
      const [mark, namespace = '', source] = /^@(\S+) (own|remote|exists) /.exec(topic) ?? []
      if (mark === undefined) return [all.ofDefault.watch([topic], once)]
      if (source === 'exists') return [all.onChange(namespace, once)]
      const directory = source === 'own' ? all.of(namespace) : all.remote
      return [directory?.watch([topic.slice(mark.length)], once), all.onChange(namespace, once)]
    }
    const stop = stopAll(topics.flatMap(watchOne))
    return stop
  }

  #query<T>(datacenter: string | undefined, ask: Ask<T>): Query<T> {
    const { namespace } = this
    const isHere = datacenter === undefined || isPeer(datacenter)
    // That is SERVFAIL. NXDOMAIN would tell every program on the host that all services are gone.
    if (namespace !== undefined && !this.#isFromLabel && isHere && !this.#all.of(namespace))
      throw failure('namespace.unknown', { name: namespace })
    return this.#queryAny(datacenter, ask)
  }

  /** Also for a missing namespace. All have the same topics, so those outside `default` are marked with their directory. */
  #queryAny<T>(datacenter: string | undefined, ask: Ask<T>): Query<T> {
    const { namespace } = this
    if (namespace === undefined) return ask(this.#all.ofDefault)
    const own = datacenter === undefined ? this.#all.of(namespace) : undefined
    const query = own ? ask(own) : ask(this.#all.remote, namespace)
    return {
      ...query,
      topics: query.topics.map((topic) => `@${namespace} ${own ? 'own' : 'remote'} ${topic}`),
    }
  }
}

/** A query without topics may change at any time, and then so may what follows from it. */
function resultOf<T>(inputs: readonly Query<unknown>[], value: T): Query<T> {
  const isWatchable = value === pending || inputs.every(({ topics }) => topics.length > 0)
  return {
    key: '',
    topics: isWatchable ? inputs.flatMap(({ topics }) => topics) : [],
    run: () => ({ index: 1, value }),
  }
}
