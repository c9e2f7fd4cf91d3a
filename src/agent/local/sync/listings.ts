/** Lets callers wait, without a timeout, until the catalog has accepted or rejected a service's registration. */
export class Listings {
  /** By service ID. A later caller takes the place of an earlier one, whose promise never resolves. */
  readonly #waiting = new Map<string, { readonly version: number; readonly resolve: () => void }>()

  /** `version` is that of the sync's local changes which include the registration. */
  wait(serviceId: string, version: number): Promise<void> {
    return new Promise((resolve) => this.#waiting.set(serviceId, { version, resolve }))
  }

  forget(serviceId: string): void {
    this.#waiting.delete(serviceId)
  }

  /** A pass counts as answered even if some of its writes have failed, so `isDecided` looks at each service. */
  settle(settledVersion: number, isDecided: (serviceId: string) => boolean): void {
    for (const [id, { version, resolve }] of this.#waiting) {
      if (version > settledVersion || !isDecided(id)) continue
      this.#waiting.delete(id)
      resolve()
    }
  }
}
