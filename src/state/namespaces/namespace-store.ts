/** The store of a namespace other than `default`. This class has all that it reads of the root, the store of `default`. */
import type { Coordinate } from '../../domain/coordinate.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { StateStore, type AccessReader, type Author, type SetMetadataCommand, type Topic } from '../index.ts'
import { namespacesTopic } from '../topics.ts'
import { encodeEnvelope } from './envelope.ts'
import { namespaceTable } from './table.ts'

const isOfRoot = (topic: Topic): boolean => topic.startsWith('access:') || topic === namespacesTopic

export class NamespaceStore extends StateStore {
  readonly name: string
  override readonly access: AccessReader
  /** Its records stay as they were, so that a reader who still holds it never sees them as deleted one by one. */
  isDeleted = false
  readonly #root: StateStore

  /** Empty, as of the root's newest entry. */
  constructor(root: StateStore, name: string) {
    super(root.schema.tables)
    this.name = name
    this.access = root.access
    this.#root = root
    const { tables } = this
    const index = root.applied
    tables.raiseFormatLevel(root.formatLevel)
    tables.indexOffset = root.indexOffset
    // A client may still have an index from a predecessor of this name, and must see that its data is gone.
    // So even an empty answer has the index of the creation.
    this.origin = tables.applied = index
    tables.changes.beginAt(index)
    tables.kv.tombstones.restoreReaped(index)
    tables.scopes.tombstones.restoreReaped(index)
    for (const topic of this.schema.permanentTopics) tables.scopes.restore(topic, index)
  }

  /** Call whenever the list of namespaces has changed. A restore can bring another creation index. */
  follow(createIndex: number, historyShare: number): void {
    // A restore spans many entries, one of which may have deleted the store that it then brings back.
    this.isDeleted = false
    this.envelope = encodeEnvelope(this.name, createIndex)
    this.historyShare = this.tables.changes.keys.share = historyShare
  }

  /** Takes part in an entry of the root that has changed what applies to these hosts, such as a drain. */
  followHosts(nodes: readonly string[], position: number, writtenAt?: number, author?: Author): void {
    const own = nodes.filter((node) => this.catalog.nodeRecord(node))
    if (own.length === 0) return
    this.beginEntry(position, writtenAt, author)
    this.#copyFromRoot(own)
    super.endEntry()
  }

  /** A drained host that joins this namespace must not get traffic for even one index. */
  protected override endEntry(): void {
    const { changedNodes } = this.tables.catalog
    if (changedNodes.length > 0) this.#copyFromRoot([...new Set(changedNodes)])
    super.endEntry()
  }

  #copyFromRoot(nodes: readonly string[]): void {
    for (const { ofHosts } of this.schema.tables)
      if (ofHosts) for (const node of nodes) ofHosts.copy(node, this.#root, this.tables, this.tables.applied)
  }

  /** The next `flush` wakes all watchers, which ends the leases of HTTP threads. */
  markDeleted(): void {
    this.isDeleted = true
    this.tables.watchers.touchAll()
  }

  /** Permissions are looked up again only if this has changed, so it must include the changes of tokens. */
  override get applied(): number {
    return this.#root.applied
  }

  override get formatLevel(): number {
    return this.#root.formatLevel
  }

  /**
   * History counts against a namespace's limit only up to half of it, but in full against the cluster's quota.
   * A small namespace that kept overwriting a few keys could so fill the quota, and stop the writes of all.
   */
  override get versionBytesMax(): number {
    const maxBytes = this.#root.table(namespaceTable).rows().get(this.name)?.maxBytes
    return maxBytes ? Math.floor(maxBytes / 2) : Infinity
  }

  override metadata(key: SetMetadataCommand['key']): string | undefined {
    return super.metadata(key) ?? this.#root.metadata(key)
  }

  override coordinateOf(node: string): Coordinate | undefined {
    return this.#root.coordinateOf(node)
  }

  override watch(topics: readonly Topic[], run: () => void): Stop {
    if (!topics.some(isOfRoot)) return super.watch(topics, run)
    const once = (): void => {
      stop()
      run()
    }
    const stop = stopAll([super.watch(topics, once), this.#root.watch(topics.filter(isOfRoot), once)])
    return stop
  }
}
