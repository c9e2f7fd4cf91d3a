/** Unsaved work in a form. It is kept until it is saved or discarded, even while other views are open. */
import { signal } from '@preact/signals'
import { scopeKey } from '../data/scope.ts'

export interface DraftHandle<T> {
  readonly get: () => T | undefined
  readonly set: (draft: T) => void
  /** Also drops the draft that was set aside. */
  readonly drop: () => void
  readonly isUnsaved: () => boolean
  /** Takes the draft out of the form, until the user restores or discards it. */
  readonly setAside: () => void
  readonly hasAside: () => boolean
  readonly restore: () => void
  readonly dropAside: () => void
}

export class Drafts<T> {
  readonly #byKey = signal<ReadonlyMap<string, T>>(new Map())
  readonly #isUnsaved

  constructor(isUnsaved: (draft: T) => boolean) {
    this.#isUnsaved = isUnsaved
    addEventListener('beforeunload', (event) => {
      if ([...this.#byKey.value.values()].some(isUnsaved)) event.preventDefault()
    })
  }

  /** A draft in the scope shown. The handle stays bound to it if the user navigates away during a save. */
  at(name: string): DraftHandle<T> {
    const active = this.#slot(`active ${scopeKey()} ${name}`)
    const aside = this.#slot(`aside ${scopeKey()} ${name}`)
    const isUnsaved = (draft = active.get()): boolean => draft !== undefined && this.#isUnsaved(draft)
    return {
      ...active,
      isUnsaved,
      drop() {
        active.set(undefined)
        aside.set(undefined)
      },
      setAside() {
        if (isUnsaved()) aside.set(active.get())
        active.set(undefined)
      },
      hasAside: () => aside.get() !== undefined,
      restore() {
        active.set(aside.get() ?? active.get())
        aside.set(undefined)
      },
      dropAside: () => aside.set(undefined),
    }
  }

  #slot(key: string): { get: () => T | undefined; set: (draft: T | undefined) => void } {
    return {
      get: () => this.#byKey.value.get(key),
      set: (draft) => {
        const next = new Map(this.#byKey.value)
        if (draft === undefined) next.delete(key)
        else next.set(key, draft)
        this.#byKey.value = next
      },
    }
  }
}
