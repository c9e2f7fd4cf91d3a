/** The conditions that servers raise for API gateways. Routes and certificates that no gateway uses raise none. */
import type { Condition } from '../../../domain/condition.ts'
import type { StateReader } from '../../../state/reader.ts'
import { expiryConditions, validitiesIn, type Supplied } from '../ca/validity.ts'
import { entryLabel, type Entries } from '../entries/entry.ts'
import { entriesOf, entryTable } from '../entries/table.ts'
import { Bindings } from './binding.ts'
import type { ServedCertificate } from './bound.ts'

/** The validity dates of the first certificate in the chain to expire. Empty for a certificate in a file. */
export function inlineDates(entry: ServedCertificate): Supplied[] {
  const [first] = entry.kind === 'inline-certificate' ? validitiesIn(entry.certificate) : []
  return first ? [{ ...first, subject: entryLabel(entry).slice(0, 100), remedy: 'write a new one' }] : []
}

export class GatewayConditions {
  readonly #state: StateReader
  readonly #dates = new WeakMap<ServedCertificate, Supplied[]>()
  #version = ''
  #inUse: readonly Supplied[] = []
  #ofRoutes: readonly Condition[] = []

  constructor(state: StateReader) {
    this.#state = state
  }

  conditions(nowMs: number): Condition[] {
    const version = `${this.#state.table(entryTable).all().run().index} ${this.#state.indexOffset}`
    if (version !== this.#version) this.#check(entriesOf(this.#state))
    this.#version = version
    return [...this.#ofRoutes, ...expiryConditions(this.#inUse, nowMs)]
  }

  #check(entries: Entries): void {
    const bindings = new Bindings(entries)
    const gateways = entries.list('api-gateway').map(({ name }) => ({ name, ...bindings.bound(name) }))
    this.#inUse = [...new Set(gateways.flatMap(({ certificates }) => certificates))].flatMap(
      (entry) => this.#dates.getOrInsertComputed(entry, () => inlineDates(entry)) ?? [],
    )
    const [first, ...others] = gateways.flatMap(({ name, unbound }) =>
      unbound
        .filter(({ services }) => services.length > 0)
        .map(({ label, reason }) => `api-gateway/${name} does not serve ${label}: ${reason}`),
    )
    const more = others.length > 0 ? `; the Status of routes shows ${others.length} more` : ''
    this.#ofRoutes = first ? [{ code: 'mesh-route-unserved', message: first.slice(0, 1_024) + more }] : []
  }
}
