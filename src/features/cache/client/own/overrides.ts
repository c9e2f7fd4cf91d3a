/** Follows the overrides of the agent's own node, which must still apply when the agent serves from its registrations. */
import type { Overlay } from '../../../../state/catalog/overlay.ts'
import { overlayOf } from '../../../overrides/overlay.ts'
import { override } from '../../../overrides/record.ts'
import type { Subject } from '../../protocol.ts'
import type { Cache } from '../cache.ts'
import type { Content, Entry } from '../entry.ts'

export class OwnOverrides {
  readonly #cache: Cache
  readonly #subject: Subject
  #entries: readonly Entry[] = []

  constructor(cache: Cache, node: string) {
    this.#cache = cache
    this.#subject = `reply:/v1/catalog/overrides?${new URLSearchParams({ node }).toString()}`
  }

  /** Uses an additional token only while the earlier ones do not see all overrides. Call this periodically. */
  follow(secrets: readonly string[]): void {
    const entries: Entry[] = []
    for (const secret of new Set(secrets)) {
      const entry = this.#cache.use(secret, this.#subject, 'pinned')?.entry
      if (!entry) continue
      entries.push(entry)
      entry.isInternal = true
      if (!entry.content?.marks.isPartial) break
    }
    for (const entry of this.#entries) entry.isPinned = entries.includes(entry)
    this.#entries = entries
  }

  /** Undefined until a server has reported all overrides. */
  get content(): Content | undefined {
    const content = this.#entries.findLast(({ isDropped }) => !isDropped)?.content
    return content?.marks.refused || content?.marks.isPartial ? undefined : content
  }
}

export function overlaysIn({ rows }: Content): readonly Overlay[] {
  return rows.map((row) => overlayOf(override.fromJson(JSON.parse(row as string))))
}
