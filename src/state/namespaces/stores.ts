/**
 * The stores of all namespaces, behind one log. Only a creation, a deletion, a new format level, a restore and
 * the drain of a host concern more than one. Pure.
 */
import { shareAmong } from '../../domain/namespace.ts'
import { counted } from '../../base/counted.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Author, Command, CommandResult, Schema, StateStore, StateUsage, Table } from '../index.ts'
import { namespacesOfAgent, type AgentIdentity } from '../catalog/agent-nodes.ts'
import { StateHash } from '../state-hash.ts'
import type { StagedRestore } from '../store.ts'
import { nameOnEnvelope } from './envelope.ts'
import { NamespaceStore } from './namespace-store.ts'
import { sectionFrame, SectionReader } from './sections.ts'
import {
  hasOwnStore,
  isProductionIn,
  namespaceTable,
  productionRefusal,
  type DeleteNamespaceCommand,
} from './table.ts'

/** The result of an entry whose namespace was deleted before it. */
export const namespaceGone: CommandResult = { refused: 'the namespace has been deleted' }

export class Stores {
  readonly root: StateStore
  readonly schema: Schema
  /** Notified by `flush` if the list of namespaces, or one of its records, may have changed. */
  readonly changes = new Listeners()
  readonly #ofHosts: readonly NonNullable<Table['ofHosts']>[]
  #others: ReadonlyMap<string, NamespaceStore> = new Map()
  /** The stores that were deleted since the last `flush`. Undefined while the list is unchanged. */
  #deleted: NamespaceStore[] | undefined

  constructor(root: StateStore) {
    this.root = root
    this.schema = root.schema
    this.#ofHosts = root.schema.tables.flatMap(({ ofHosts }) => ofHosts ?? [])
  }

  /** All but `default`, sorted by name. */
  get others(): ReadonlyMap<string, NamespaceStore> {
    return this.#others
  }

  get formatLevel(): number {
    return this.root.formatLevel
  }

  apply(
    position: number,
    command: Command,
    writtenAt?: number,
    author?: Author,
    envelope?: Buffer,
  ): CommandResult {
    const { root } = this
    if (envelope) {
      // A restore derives the index offset from the root alone, which must therefore be the newest store.
      root.skip(position)
      const store = this.#others.get(nameOnEnvelope(envelope))
      return store?.envelope?.equals(envelope)
        ? store.apply(position, command, writtenAt, author)
        : namespaceGone
    }
    const refused = command.type === 'delete-namespace' ? this.#whyKept(command) : undefined
    if (refused !== undefined) {
      root.skip(position)
      return { refused }
    }
    const result = root.apply(position, command, writtenAt, author)
    if (command.type === 'put-namespace' || command.type === 'delete-namespace')
      this.#followList(this.#others)
    if (command.type === 'raise-format-level')
      for (const store of this.#others.values()) store.apply(position, command, writtenAt)
    const hosts = this.#others.size > 0 ? this.#ofHosts.flatMap(({ nodesIn }) => nodesIn(command)) : undefined
    if (hosts?.length)
      for (const store of this.#others.values()) store.followHosts(hosts, position, writtenAt, author)
    return result
  }

  flush(): void {
    const deleted = this.#deleted
    this.#deleted = undefined
    if (deleted) this.changes.notify()
    this.root.flush()
    for (const store of this.#others.values()) store.flush()
    if (deleted) for (const store of deleted) store.flush()
  }

  hash(): string {
    if (this.#others.size === 0) return this.root.hash()
    const hash = new StateHash()
    for (const store of [this.root, ...this.#others.values()]) hash.text(store.hash())
    return hash.digest()
  }

  usage(): StateUsage {
    if (this.#others.size === 0) return this.root.usage()
    const total = { ...this.root.usage() }
    for (const store of this.#others.values()) {
      const { recordBytes, catalogBytes, historyBytes } = store.usage()
      total.recordBytes += recordBytes
      total.catalogBytes += catalogBytes
      total.historyBytes += historyBytes
    }
    return total
  }

  /** A store sweeps its deleted keys as it applies entries, so an idle one would keep them in the quota of all. */
  reclaim(): void {
    for (const store of [this.root, ...this.#others.values()]) store.reclaim()
  }

  /** The names of the other namespaces in which this agent has a node. */
  withAgent(node: string, agent: AgentIdentity): readonly string[] {
    const catalogs = Array.from(this.#others, ([name, { catalog }]) => [name, catalog] as const)
    return namespacesOfAgent(catalogs, node, agent)
  }

  snapshot(): Iterable<Buffer> {
    const sections = [...this.#others].flatMap(([name, store]) => [[sectionFrame(name)], store.snapshot()])
    const parts = [this.root.snapshot(), ...sections]
    return {
      *[Symbol.iterator]() {
        for (const part of parts) yield* part
      },
    }
  }

  /** Checks all sections, swaps all stores, and only then wakes readers. */
  restore(origin: 'log' | 'snapshot' = 'snapshot'): ReturnType<StateStore['restore']> {
    const staged: StagedRestore[] = []
    const restored = new Map<string, NamespaceStore>()
    const stage = (restore: StagedRestore): StagedRestore => {
      staged.push(restore)
      return restore
    }
    const reader = new SectionReader(
      (onRecord) => stage(this.root.stageRestore(origin, onRecord)),
      (name) => {
        const store = this.storeOrEmpty(name)
        restored.set(name, store)
        return stage(store.stageRestore(origin))
      },
    )
    return {
      add: (chunk) => reader.add(chunk),
      finish: (position) => {
        reader.end()
        for (const { swap } of staged) swap(position)
        this.#followList(restored)
        this.flush()
      },
    }
  }

  storeOrEmpty(name: string): NamespaceStore {
    return this.#others.get(name) ?? new NamespaceStore(this.root, name)
  }

  /** Gives each listed namespace its store from `available`, or else an empty one. */
  #followList(available: ReadonlyMap<string, NamespaceStore>): void {
    const listed = this.root.table(namespaceTable).rows().all().filter(hasOwnStore)
    const others = new Map<string, NamespaceStore>()
    for (const { name, createIndex } of listed) {
      const store = available.get(name) ?? new NamespaceStore(this.root, name)
      store.follow(createIndex, shareAmong(listed.length))
      others.set(name, store)
    }
    const deleted = [...this.#others.values()].filter((store) => others.get(store.name) !== store)
    for (const store of deleted) store.markDeleted()
    this.#deleted = [...(this.#deleted ?? []), ...deleted]
    this.#others = others
  }

  #whyKept({ name, force }: DeleteNamespaceCommand): string | undefined {
    if (isProductionIn(this.root, name)) return productionRefusal(name)
    const store = force ? undefined : this.#others.get(name)
    if (!store) return undefined
    const { instances, keys } = store.sizes()
    const sessions = store.sessions().run().value.length
    // The count includes deleted keys that this server has not swept yet, so it must not decide.
    const hasKeys = hasAnyKey(store)
    const others = store.schema.tables.flatMap((table) => {
      const count = table.keepsNamespace ? store.table(table).rows().size : 0
      return count > 0 ? `${counted(count, table.name)}, ` : []
    })
    if (instances + sessions + others.length === 0 && !hasKeys) return undefined
    const content = `${others.join('')}${counted(instances, 'instance')}, ${counted(hasKeys ? keys : 0, 'key')} and ${counted(sessions, 'session')}`
    return `Namespace "${name}" still has ${content}; remove them, or delete it with ?force or -force`
  }
}

function hasAnyKey(store: StateStore): boolean {
  const keys = store.kvList('')
  for (const page of keys.pages() ?? [keys.run().value]) if (page.length > 0) return true
  return false
}
