/**
 * A cluster below format level 4 refuses named ports, `Proxy` and `Connect`. The service then goes to
 * the catalog without them. The next read of the catalog finds the difference, so the agent tries again about once a minute.
 */
import type { Logger } from '../../../base/logger.ts'
import { hasLevel4Fields, withoutLevel4Fields } from '../../../records/service.ts'
import type { CatalogChange } from './compare.ts'
import type { SentChange } from './denials.ts'
import type { KnownContents, NodeCatalog, Refusal } from './node-catalog.ts'

export class PortFallback {
  readonly #catalog: NodeCatalog
  readonly #log: Logger
  /** The IDs of the services that the catalog has without those fields. */
  readonly #reduced = new Set<string>()

  constructor(catalog: NodeCatalog, log: Logger) {
    this.#catalog = catalog
    this.#log = log
  }

  /** Whether the fallback explains this difference, so that nobody else has changed the catalog. */
  explains(change: CatalogChange): boolean {
    return change.kind === 'register' && change.service !== undefined && this.#reduced.has(change.service.id)
  }

  /** Works like `NodeCatalog.apply`. */
  async apply(sent: SentChange, known: KnownContents): Promise<Refusal | undefined> {
    const { change } = sent
    const refusal = await this.#catalog.apply(sent, known)
    if (change.kind === 'deregister-service') this.#reduced.delete(change.id)
    if (change.kind !== 'register' || !change.service) return refusal
    const { service } = change
    if (!refusal) this.#reduced.delete(service.id)
    if (!hasLevel4Fields(service) || !refusal?.isUnsupported) return refusal
    const reduced = { ...change, service: withoutLevel4Fields(service) }
    const again = await this.#catalog.apply({ ...sent, change: reduced }, known)
    if (again) return again
    // Otherwise every result of a check would send the service again.
    known.services.set(service.id, service)
    if (!this.#reduced.has(service.id)) {
      const message = service.ports
        ? 'the catalog only has the default port of this service until all servers are upgraded'
        : 'this service is not part of the service mesh until all servers are upgraded'
      this.#log.warn(message, { service: service.id, reason: refusal.reason })
    }
    this.#reduced.add(service.id)
    return undefined
  }
}
