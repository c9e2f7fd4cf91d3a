/** Unsaved text of keys. It is kept until it is saved or discarded, even while other views are open. */
import { signal } from '@preact/signals'
import { scopeKey } from '../data/scope.ts'

export interface Draft {
  /** With `\n` as line ending. */
  readonly text: string
  /** The text of the version that it replaces. */
  readonly begunWith: string
  /** The `ModifyIndex` that it is based on, 0 for a new key. It replaces no other version. */
  readonly base: number
  readonly state: 'open' | 'sent' | 'done'
  /** The text that was sent last, if it may or may not have been saved. */
  readonly attempted?: string
}

const drafts = signal<ReadonlyMap<string, Draft>>(new Map())

const idOf = (key: string): string => `${scopeKey()}/${key}`

export interface DraftSlot {
  get(): Draft | undefined
  set(draft: Draft | undefined): void
}

/** Stays bound to the scope shown now, because a write may end after the user has switched to another. */
export function draftSlot(key: string): DraftSlot {
  const id = idOf(key)
  return {
    get: () => drafts.value.get(id),
    set(draft) {
      const next = new Map(drafts.value)
      if (draft) next.set(id, draft)
      else next.delete(id)
      drafts.value = next
    },
  }
}

export const isUnsaved = ({ text, begunWith, state }: Draft): boolean =>
  text !== begunWith && state !== 'done'

/** Whether a key, or one in a folder, has unsaved changes. */
export const hasDraft = (key: string): boolean =>
  [...drafts.value].some(
    ([id, draft]) => isUnsaved(draft) && (key.endsWith('/') ? id.startsWith(idOf(key)) : id === idOf(key)),
  )

addEventListener('beforeunload', (event) => {
  if ([...drafts.value.values()].some(isUnsaved)) event.preventDefault()
})
