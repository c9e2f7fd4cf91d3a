/** Unsaved work on the mesh. It is kept until it is saved or discarded, even while other views are open. */
import { otherDatacenter } from '../parts/addresses.ts'

/** @type {Drafts<any>[]} */
const all = []

/** @template T */
export class Drafts {
  /** @type {Map<string, T>} */
  #byKey = new Map()
  #isUnsaved

  /** @param {(draft: T) => boolean} isUnsaved */
  constructor(isUnsaved) {
    this.#isUnsaved = isUnsaved
    all.push(this)
  }

  /** A draft in the current datacenter. The handle stays bound to it if the user navigates away during a save. @param {string} name */
  at(name) {
    const key = `${otherDatacenter()} ${name}`
    return {
      get: () => this.#byKey.get(key),
      set: (/** @type {T} */ draft) => void this.#byKey.set(key, draft),
      drop: () => void this.#byKey.delete(key),
      isUnsaved: () => this.#byKey.has(key) && this.#isUnsaved(/** @type {T} */ (this.#byKey.get(key))),
    }
  }

  get hasUnsaved() {
    return [...this.#byKey.values()].some(this.#isUnsaved)
  }
}

addEventListener('beforeunload', (event) => {
  if (all.some(({ hasUnsaved }) => hasUnsaved)) event.preventDefault()
})
