/** Stops everything that was started, in reverse order, even if the start failed halfway. */
export class Shutdown {
  readonly #steps: (() => void | Promise<void>)[] = []
  #running: Promise<void> | undefined

  push(...steps: readonly (() => void | Promise<void>)[]): void {
    this.#steps.push(...steps)
  }

  /** Later calls wait for the same shutdown. */
  run(): Promise<void> {
    return (this.#running ??= this.#run())
  }

  async #run(): Promise<void> {
    for (let next = this.#steps.pop(); next; next = this.#steps.pop()) await next()
  }
}
