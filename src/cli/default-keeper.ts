/**
 * Keeps a long-running command in the namespace `default`, in which it started.
 *
 * Its agent may restart with another `default_namespace`. All queries of a proxy would then be refused, so it
 * would keep its last intentions, and let in callers that were denied since. Naming `default` from the start
 * would avoid that, but agents without namespaces log each such request as an error.
 */
import { defaultNamespace, namespaceHeader } from '../base/rules/namespace.ts'

interface Reply {
  readonly headers: Readonly<Record<string, unknown>>
}

export class DefaultKeeper {
  #namesDefault = false

  /**
   * `request` gets the namespace to name, if any. Its first attempt may reach another namespace, so this suits
   * only reads, and writes that fail there, as those of the mesh do.
   */
  async send<R extends Reply>(request: (namespace: string | undefined) => Promise<R>): Promise<R> {
    if (!this.#namesDefault) {
      const reply = await request(undefined)
      if (!missedDefault(reply)) return reply
      this.#namesDefault = true
    }
    return request(defaultNamespace)
  }
}

const missedDefault = ({ headers }: Reply): boolean =>
  (headers[namespaceHeader.toLowerCase()] ?? defaultNamespace) !== defaultNamespace
