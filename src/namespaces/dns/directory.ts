/** One directory for DNS, made of those of all namespaces. */
import { failure } from '../../base/failure.ts'
import { isOfAgent } from '../../base/rules/agent-node.ts'
import { defaultNamespace } from '../../base/rules/namespace.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { DeclaredName } from '../../dns/declared-name.ts'
import { pending, type Directory, type Scope } from '../../dns/directory/directory.ts'
import type { Query, Topic } from '../../state/index.ts'

export interface Directories {
  readonly home: string
  readonly ofDefault: Directory
  /** Undefined unless the agent knows that the namespace exists in this datacenter. */
  of(namespace: string): Directory | undefined
  /** Asks a server about any namespace. In one that does not exist, no name does. */
  readonly remote: Directory
  /** Calls `run` when `of` has another result. */
  onChange(namespace: string, run: () => void): Stop
}

/** The namespace is only passed to a directory that covers several. */
type Ask<T> = (directory: Directory, namespace?: string) => Query<T>

export class NamespacedDirectory implements Directory {
  readonly home: string | undefined
  readonly #all: Directories

  constructor(all: Directories) {
    this.#all = all
    this.home = all.home === defaultNamespace ? undefined : all.home
  }

  instances(service: string, datacenter?: string, namespace?: string): ReturnType<Directory['instances']> {
    const within = (label: string | undefined): ReturnType<Directory['instances']> =>
      this.#query({ datacenter, namespace: label }, (directory, name) =>
        directory.instances(service, datacenter, name),
      )
    if (service !== 'consul') return within(namespace)
    // Hosts find the servers by this name, even while their default namespace is missing.
    if (namespace === undefined || namespace === defaultNamespace || datacenter !== undefined)
      return within(defaultNamespace)
    // If the namespace exists, asking a server opens its view, and the lookup is repeated.
    if (!this.#all.of(namespace)) return within(namespace)
    const servers = within(defaultNamespace)
    return servers.topics.length > 0
      ? { ...servers, topics: [...servers.topics, `@${namespace} exists `] }
      : servers
  }

  /** Every agent is a node in `default`, and has its name in all namespaces. An external node has not. */
  node(name: string, datacenter?: string, namespace?: string): ReturnType<Directory['node']> {
    const ofDefault = (): ReturnType<Directory['node']> => this.#all.ofDefault.node(name, datacenter)
    const label = namespace ?? this.#all.home
    if (label === defaultNamespace) return ofDefault()
    const own = this.#query({ datacenter, namespace: label }, (directory, each) =>
      directory.node(name, datacenter, each),
    )
    const isMissing = datacenter === undefined && !this.#all.of(label)
    if (own.run().value !== undefined || (isMissing && namespace !== undefined)) return own
    const shared = ofDefault()
    const { value } = shared.run()
    const found = value === pending || (value && isOfAgent(value.node)) ? value : undefined
    if (!found && isMissing) throw failure('namespace.unknown', { name: label })
    return resultOf([own, shared], found)
  }

  addressOwner(address: string): ReturnType<Directory['addressOwner']> {
    const { ofDefault, home } = this.#all
    if (home === defaultNamespace) return ofDefault.addressOwner(address)
    // Most addresses are not ours, and must still reach the recursors.
    if (!this.#all.of(home)) return resultOf([], undefined)
    const own = this.#query({}, (directory) => directory.addressOwner(address))
    if (own.run().value !== undefined) return own
    const shared = ofDefault.addressOwner(address)
    const { value: owner } = shared.run()
    if (owner === pending || owner?.kind !== 'node')
      return resultOf([own, shared], owner === pending ? owner : undefined)
    const node = this.node(owner.name)
    const { value } = node.run()
    return resultOf([own, shared, node], value === pending ? value : value && owner)
  }

  declared(declaration: DeclaredName, name: string, scope: Scope): ReturnType<Directory['declared']> {
    return this.#query(scope, (directory, namespace) =>
      directory.declared(declaration, name, { ...scope, namespace }),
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

  /** All namespaces have the same topics, so those outside `default` are marked with their directory. */
  #query<T>({ datacenter, namespace: label }: Scope, ask: Ask<T>): Query<T> {
    const namespace = label ?? this.#all.home
    if (namespace === defaultNamespace) return ask(this.#all.ofDefault)
    const own = datacenter === undefined ? this.#all.of(namespace) : undefined
    // That is SERVFAIL. NXDOMAIN would tell every program on the host that all services are gone.
    if (!own && label === undefined && datacenter === undefined)
      throw failure('namespace.unknown', { name: namespace })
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
