/** Without a client, it returns the limit of those that have none of their own. */
type Limit = (client?: string) => number

/** Counts the connections of each client, so that none can use up all of them. */
export class ClientConnections {
  readonly #open = new Map<string, number>()
  readonly #max: Limit
  readonly #onRefusal: ((client: string) => void) | undefined

  /** The limit may change at any time, and `Infinity` means none. Open connections are not closed. */
  constructor(max: Limit, onRefusal?: (client: string) => void) {
    this.#max = max
    this.#onRefusal = onRefusal
  }

  get max(): number {
    return this.#max()
  }

  maxOf(client: string): number {
    return this.#max(client)
  }

  isAtLimit(client: string): boolean {
    return (this.#open.get(client) ?? 0) >= this.#max(client)
  }

  /** Returns false if the client has reached the limit. Otherwise `end` must be called later. */
  begin(client: string): boolean {
    if (this.isAtLimit(client)) {
      this.#onRefusal?.(client)
      return false
    }
    this.#open.set(client, (this.#open.get(client) ?? 0) + 1)
    return true
  }

  end(client: string): void {
    const open = this.#open.get(client) ?? 0
    if (open > 1) this.#open.set(client, open - 1)
    else this.#open.delete(client)
  }
}
