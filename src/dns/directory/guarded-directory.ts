import type { Authorizer } from '../../ports/access.ts'
import type { Query, Topic } from '../../state/reader.ts'
import { pending, type LocalDirectory, type AddressOwner } from './directory.ts'

/** Limits a directory to what this agent's token may see. Remote agents filter their answers themselves. */
export class GuardedDirectory implements LocalDirectory {
  readonly #all: LocalDirectory
  readonly #viewer: () => Authorizer

  constructor(all: LocalDirectory, viewer: () => Authorizer) {
    this.#all = all
    this.#viewer = viewer
  }

  instances(service: string): ReturnType<LocalDirectory['instances']> {
    return through(this.#all.instances(service), (found) => {
      if (found !== pending && found.length === 0)
        this.#viewer().noteRead?.({ resource: 'service', name: service })
      this.#viewer().noteRead?.({ resource: 'node', name: '', isBelow: true })
      if (found === pending || this.#seesAll()) return found
      return found.filter(
        (instance) => this.#sees('node', instance.node.name) && this.#sees('service', instance.service.name),
      )
    })
  }

  node(name: string): ReturnType<LocalDirectory['node']> {
    return through(this.#all.node(name), (found) =>
      found === pending || (found && this.#sees('node', found.node.name)) ? found : undefined,
    )
  }

  addressOwner(address: string): ReturnType<LocalDirectory['addressOwner']> {
    return through(this.#all.addressOwner(address), (found) =>
      found === pending || (found && this.#seesOwner(found)) ? found : undefined,
    )
  }

  watch(topics: readonly Topic[], run: () => void): () => void {
    return this.#all.watch(topics, run)
  }

  /** If the token may see everything, thousands of instances need no individual check. */
  #seesAll(): boolean {
    const viewer = this.#viewer()
    return viewer.allowsAllBelow('node', 'read', '') && viewer.allowsAllBelow('service', 'read', '')
  }

  #seesOwner({ kind, name }: AddressOwner): boolean {
    return this.#sees(kind, name)
  }

  #sees(resource: 'node' | 'service', name: string): boolean {
    return this.#viewer().allows(resource, 'read', name)
  }
}

function through<T>(query: Query<T>, change: (value: T) => T): Query<T> {
  const run = (): { readonly index: number; readonly value: T } => {
    const { index, value } = query.run()
    return { index, value: change(value) }
  }
  return { ...query, run }
}
