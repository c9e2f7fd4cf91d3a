/** Functions to call when something has changed. */
export class Listeners<Args extends readonly unknown[] = []> {
  readonly #all = new Set<(...args: Args) => void>()

  /** The returned function removes the listener. */
  add(run: (...args: Args) => void): () => void {
    this.#all.add(run)
    return () => this.#all.delete(run)
  }

  notify(...args: Args): void {
    for (const run of this.#all) run(...args)
  }
}
