/**
 * Tracks local removals until the catalog confirms them, and saves them for a restart.
 *
 * Comparing with the catalog is not enough. If the agent's token may not read a service, no read shows that
 * it is left over, and the dead instance would stay healthy. Nor does a comparison know why an instance has
 * ended, its `ending`.
 */
import { BoundedMap } from '../../../../base/bounded-map.ts'
import { invariant } from '../../../../base/invariant.ts'
import { type CatalogChange, type NodeContents, ofLeader } from './compare.ts'
import type { Emit, Reading, Removal, SentChange } from './types.ts'

/**
 * Services that come and go while no server responds would otherwise fill the disk. The oldest are dropped.
 */
export const pendingMax = 8_192
/** Most removals are confirmed within this time and never need a file. */
const saveAfterMs = 1_000

/** The key of a service removal is the service ID, which is also its file name in every release. */
export const keyOf = ({ kind, id }: Pick<Removal, 'kind' | 'id'>): string =>
  kind === 'service' ? id : `check\n${id}`

export class Removals {
  /** When `save` is due. */
  saveAtMs = Infinity
  readonly #emit: Emit
  readonly #pending = new BoundedMap<string, Removal>({
    countMax: pendingMax,
    onEvict: (key) => this.#forget(key),
  })
  readonly #saved = new Set<string>()
  readonly #unsaved = new Set<string>()
  /** The keys of the entries in the last read, which the agent's token can therefore see. */
  #visible: ReadonlySet<string> | undefined
  /** Whether there is evidence of access control, which may hide any other entry. */
  #mayMiss = false

  constructor(emit: Emit, saved: readonly Removal[]) {
    this.#emit = emit
    for (const removal of saved) {
      const key = keyOf(removal)
      this.#saved.add(key)
      this.#pending.set(key, removal)
    }
  }

  add(removal: Removal, nowMs: number): void {
    const key = keyOf(removal)
    this.#forget(key)
    // The leader's entries are not the agent's to remove.
    if (removal.id === ofLeader[removal.kind]) return
    this.#pending.set(key, removal)
    // Saved at once if a crash would lose it: nothing else records why a service ended, and no read would
    // find a hidden entry again. Before the first read, any entry may be hidden.
    const mayBeLost = (!this.#visible || this.mayBeHidden(key)) && !this.#goesWithService(removal)
    if (mayBeLost || (removal.kind === 'service' && removal.ending)) this.#save(key, removal)
    // The later save also retries that one, after deleting the registration has freed space on a full disk.
    this.#unsaved.add(key)
    this.saveAtMs = Math.min(this.saveAtMs, nowMs + saveAfterMs)
  }

  save(): void {
    for (const key of this.#unsaved) {
      const removal = this.#pending.get(key)
      invariant(removal, 'an unsaved removal is pending')
      this.#save(key, removal)
    }
  }

  /**
   * Adds removal causes to the differences, plus the removals of entries that `known` lacks. With `isExact`,
   * `known` has everything in the catalog, so those removals are unnecessary.
   */
  complete(
    differences: readonly CatalogChange[],
    { local, known, isExact }: { local: NodeContents; known: NodeContents; isExact: boolean },
  ): CatalogChange[] {
    const changes = [...differences]
    // An entry that was registered again must not be removed.
    for (const [key, removal] of this.#pending) if (has(local, removal)) this.#forget(key)
    for (const [key, removal] of this.#pending) {
      const { kind, id } = removal
      // The comparison has already found the entries that `known` has.
      if (isExact && !has(known, removal)) this.#settle(key, removal)
      else if (!has(known, removal) && !this.#goesWithService(removal))
        changes.push({ kind: `deregister-${kind}`, id })
    }
    return changes.map((change) => {
      const removal = change.kind === 'deregister-service' ? this.#pending.get(change.id) : undefined
      return removal?.kind === 'service' && removal.ending ? { ...change, ending: removal.ending } : change
    })
  }

  /** The catalog has accepted the change. */
  confirm({ change, token }: SentChange): void {
    // The agent's own token can read whatever it has written, but perhaps not what another token has.
    this.#mayMiss ||= token !== ''
    if (change.kind !== 'deregister-service' && change.kind !== 'deregister-check') return
    const key = keyOf({ kind: change.kind === 'deregister-service' ? 'service' : 'check', id: change.id })
    const removal = this.#pending.get(key)
    if (removal) this.#settle(key, removal)
  }

  /** The entry is gone from the catalog. A service has taken its checks with it. */
  #settle(key: string, removal: Removal): void {
    for (const [other, each] of removal.kind === 'service' ? this.#pending : [])
      if (each.kind === 'check' && each.serviceId === removal.id) this.#forget(other)
    this.#forget(key)
  }

  noteReading({ contents, isPartial }: Reading): void {
    const checkKeys = Array.from(contents.checks.keys(), (id) => keyOf({ kind: 'check', id }))
    this.#visible = new Set([...contents.services.keys(), ...checkKeys])
    this.#mayMiss ||= isPartial
  }

  /** Whether the agent's token may be unable to read the entry with this key. */
  mayBeHidden(key: string): boolean {
    return this.#mayMiss && !this.#visible?.has(key)
  }

  /**
   * The removal of a service also removes its checks. If a check went first, by a request of its own, the
   * dead instance would be healthy in between.
   */
  #goesWithService(removal: Removal): boolean {
    return removal.kind === 'check' && this.#pending.has(keyOf({ kind: 'service', id: removal.serviceId }))
  }

  #save(key: string, removal: Removal): void {
    this.#saved.add(key)
    this.#dropUnsaved(key)
    this.#emit({ kind: 'save-removal', key, removal })
  }

  #forget(key: string): void {
    this.#pending.delete(key)
    this.#dropUnsaved(key)
    if (this.#saved.delete(key)) this.#emit({ kind: 'save-removal', key, removal: undefined })
  }

  #dropUnsaved(key: string): void {
    this.#unsaved.delete(key)
    if (this.#unsaved.size === 0) this.saveAtMs = Infinity
  }
}

const has = (contents: NodeContents, { kind, id }: Removal): boolean => contents[`${kind}s`].has(id)
