/** Combines the registry of this agent's datacenter with those of the others. */
import type { Topic } from '../../state/reader.ts'
import type { Directory, LocalDirectory } from './directory.ts'
import { isRemote } from './remote-directory.ts'

export class CombinedDirectory implements Directory {
  readonly #local: LocalDirectory
  readonly #remote: Directory
  readonly #isLocalComplete: () => boolean

  /** Until `isLocalComplete`, queries for this datacenter are also sent to other servers. */
  constructor(local: LocalDirectory, remote: Directory, isLocalComplete: () => boolean) {
    this.#local = local
    this.#remote = remote
    this.#isLocalComplete = isLocalComplete
  }

  instances(service: string, datacenter?: string): ReturnType<Directory['instances']> {
    return this.#directoryOf(datacenter).instances(service, datacenter)
  }

  node(name: string, datacenter?: string): ReturnType<Directory['node']> {
    return this.#directoryOf(datacenter).node(name, datacenter)
  }

  addressOwner(address: string): ReturnType<Directory['addressOwner']> {
    return this.#directoryOf(undefined).addressOwner(address)
  }

  #directoryOf(datacenter: string | undefined): LocalDirectory {
    return datacenter === undefined && this.#isLocalComplete() ? this.#local : this.#remote
  }

  datacenters(...query: Parameters<Directory['datacenters']>): ReturnType<Directory['datacenters']> {
    return this.#remote.datacenters(...query)
  }

  declared(...query: Parameters<Directory['declared']>): ReturnType<Directory['declared']> {
    return this.#remote.declared(...query)
  }

  /** The topics may belong to both registries, because an alias can lead from one to the other. */
  watch(topics: readonly Topic[], run: () => void): () => void {
    if (!topics.some(isRemote)) return this.#local.watch(topics, run)
    const once = (): void => {
      unwatch()
      run()
    }
    const unwatchRemote = this.#remote.watch(topics.filter(isRemote), once)
    const unwatchLocal = this.#local.watch(
      topics.filter((topic) => !isRemote(topic)),
      once,
    )
    const unwatch = (): void => {
      unwatchRemote()
      unwatchLocal()
    }
    return unwatch
  }
}
