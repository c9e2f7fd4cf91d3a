/** Notifies running work that its result is no longer needed. Cheaper than an AbortSignal on hot paths. */
export class Cancellation {
  #cancelled = false
  /** Most requests never have a second listener, and so need no set. */
  #first: (() => void) | undefined
  #listeners: Set<() => void> | undefined
  #controller: AbortController | undefined

  get cancelled(): boolean {
    return this.#cancelled
  }

  /** For Node.js and libraries. Created on first use, because most requests never need one. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController()
    if (this.#cancelled) this.#controller.abort()
    return this.#controller.signal
  }

  /**
   * Calls `run` at cancellation, or immediately if that has happened.
   * The returned function removes the listener.
   */
  onCancel(run: () => void): () => void {
    if (this.#cancelled) {
      run()
      return () => {}
    }
    if (this.#first === run || (!this.#first && !this.#listeners)) {
      this.#first = run
      return () => {
        if (this.#first === run) this.#first = undefined
      }
    }
    const listeners = (this.#listeners ??= new Set())
    listeners.add(run)
    return () => listeners.delete(run)
  }

  /** `reason` becomes that of the signal. */
  cancel(reason?: Error): void {
    if (this.#cancelled) return
    this.#cancelled = true
    if (reason) this.#controller ??= new AbortController()
    this.#controller?.abort(reason)
    const [first, listeners] = [this.#first, this.#listeners]
    this.#first = this.#listeners = undefined
    first?.()
    if (listeners) for (const run of listeners) run()
  }
}
