/** Unsaved work in a form. It is kept until it is saved or discarded, even while other views are open. */
import { signal } from '@preact/signals'
import { otherDatacenter } from './addresses.ts'

export interface DraftHandle<T> {
  readonly get: () => T | undefined
  readonly set: (draft: T) => void
  readonly drop: () => void
  readonly isUnsaved: () => boolean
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

  /** A draft in the current datacenter. The handle stays bound to it if the user navigates away during a save. */
  at(name: string): DraftHandle<T> {
    const key = `${otherDatacenter()} ${name}`
    const all = this.#byKey
    return {
      get: () => all.value.get(key),
      set: (draft) => void (all.value = new Map(all.value).set(key, draft)),
      drop: () => void (all.value = new Map([...all.value].filter(([each]) => each !== key))),
      isUnsaved: () => {
        const draft = all.value.get(key)
        return draft !== undefined && this.#isUnsaved(draft)
      },
    }
  }
}
