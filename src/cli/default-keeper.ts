/**
 * Keeps a long-running command in the namespace `default`, in which it started.
 *
 * Its agent may restart with another `default_namespace`, or with `strict_namespaces`. All queries of a proxy
 * would then be refused, so it would keep its last intentions, and let in callers that were denied since. Naming
 * `default` from the start would avoid that, but agents without namespaces log each such request as an error.
 */
import { defaultNamespace, namespaceHeader } from '../domain/namespace.ts'

interface Reply {
  readonly headers: Readonly<Record<string, unknown>>
}

export class DefaultKeeper {
  readonly #onNotServed: () => void
  #namesDefault = false

  /** `onNotServed` is called if the port serves only another namespace, so that no name helps. */
  constructor(onNotServed: () => void) {
    this.#onNotServed = onNotServed
  }

  /**
   * `request` gets the namespace to name, if any. Its first attempt may reach another namespace, so this suits
   * only reads, and writes that fail there, as those of the mesh do.
   */
  async send<R extends Reply>(request: (namespace: string | undefined) => Promise<R>): Promise<R> {
    let reply = this.#namesDefault ? undefined : await request(undefined)
    if (!reply || missedDefault(reply)) {
      this.#namesDefault = true
      reply = await request(defaultNamespace)
    }
    if (codeOf(reply) === 'namespace.not-served') this.#onNotServed()
    return reply
  }
}

const codeOf = ({ headers }: Reply): unknown => headers['x-proconsul-error']

const missedDefault = (reply: Reply): boolean =>
  codeOf(reply) === 'namespace.required' ||
  (reply.headers[namespaceHeader.toLowerCase()] ?? defaultNamespace) !== defaultNamespace
