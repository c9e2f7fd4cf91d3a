/** Unsaved work on the mesh. It is kept until it is saved or discarded, also while other views are open. */
import { otherDatacenter } from '../parts/addresses.js'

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

  /** A draft in the datacenter shown. It stays the same one if the reader leaves while it is saved. @param {string} name */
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
