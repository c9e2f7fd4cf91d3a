/** The leaf certificates that applications on this host use. */
import { andMore } from '../../../../base/list-some.ts'
import type { Condition } from '../../../../domain/condition.ts'
import { failure } from '../../../../base/failure.ts'
import type { Meter } from '../../../../domain/metrics.ts'
import type { Stop } from '../../../../base/stop.ts'
import type { HeldLeaf } from '../records.ts'
import { RenewedLeaf, type LeafName, type LeafParts } from './renewed-leaf.ts'

/** Above this limit, the agent retains only the leaves that a request is waiting for. */
export const leavesMax = 4_096
/** A leaf that has not been requested for this long is no longer renewed. */
export const unusedMs = 72 * 3_600_000
/** The idle limit for a leaf that the leader refuses to renew. Usually its application and token are gone. */
const abandonedMs = 15 * 60_000
const sweepMs = 60_000

export class Leaves {
  /** Ordered from least to most recently requested. */
  readonly #all = new Map<string, RenewedLeaf>()
  readonly #parts: LeafParts & { readonly failed: Meter }
  #cancelSweep: Stop | undefined

  constructor(parts: LeafParts) {
    const { metrics, roots, wallNowMs } = parts
    this.#parts = { ...parts, failed: metrics.meter('mesh.leaf.failures') }
    roots.changes.add(() => this.#all.forEach((held) => held.plan()))
    metrics.gauge('leaf-certs.entries_count', () => this.#all.size)
    metrics.gauge('mesh.leaf.expiry', () => {
      const ends = [...this.#all.values()].flatMap(({ last }) => last?.validBeforeMs ?? [])
      return ends.length === 0 ? undefined : Math.floor((Math.min(...ends) - wallNowMs()) / 1_000)
    })
  }

  /** Runs `read` with the named leaf, which is not evicted meanwhile. Callers with different `scope` never share a leaf. */
  async with<T>(name: LeafName, scope: string, read: (held: RenewedLeaf) => Promise<T>): Promise<T> {
    const key = JSON.stringify([scope, name.service, name.dnsNames])
    const held = this.#all.get(key) ?? new RenewedLeaf(name, this.#parts)
    this.#all.delete(key)
    this.#all.set(key, held)
    held.readers++
    try {
      // Only a signed leaf can evict another, so that rejected names cannot flush the cache.
      if (!held.last && this.#all.size > 2 * leavesMax) throw tooMany()
      return await read(held)
    } finally {
      if (--held.readers === 0 && !held.last) this.#drop(key, held)
      if (this.#all.size > leavesMax) this.#dropOldest()
      this.#sweepLater()
    }
  }

  /** Listing does not count as a use, so it keeps no leaf alive. */
  list(): HeldLeaf[] {
    return [...this.#all.values()].flatMap((held) => {
      const { name, last, refusal } = held
      if (!last) return []
      const { serialNumber, validAfterMs, validBeforeMs } = last
      const fault = clockFaultOf(held)
      const problem = refusal?.body.toString() ?? (fault ? `it ${fault}` : '')
      return { service: name.service, serialNumber, validAfterMs, validBeforeMs, problem }
    })
  }

  conditions(): Condition[] {
    return [...this.#misdated(), ...this.#overdue()]
  }

  #misdated(): Condition[] {
    const [first, ...others] = [...this.#all.values()].filter(clockFaultOf)
    if (!first) return []
    const message = `the certificate for service ${JSON.stringify(first.name.service)}${andMore(others.length)} ${clockFaultOf(first)}`
    return [{ code: 'mesh-leaf-not-valid', message }]
  }

  #overdue(): Condition[] {
    const overdue = [...this.#all.values()].filter(({ isOverdue }) => isOverdue)
    const [first] = overdue.toSorted((a, b) => (a.last?.validBeforeMs ?? 0) - (b.last?.validBeforeMs ?? 0))
    if (!first?.last) return []
    const end = `${first.isExpired ? 'expired' : 'expires'} at ${new Date(first.last.validBeforeMs).toISOString()}`
    const message = `cannot renew the certificate for service ${JSON.stringify(first.name.service)}${andMore(overdue.length - 1)}, which ${end}: ${first.refusal?.body.toString()}`
    return [{ code: 'mesh-leaf-expiring', message }]
  }

  stop(): void {
    this.#cancelSweep?.()
    // Prevents requests that finish later from starting a timer.
    this.#cancelSweep = () => {}
    for (const [key, held] of this.#all) this.#drop(key, held)
  }

  #drop(key: string, held: RenewedLeaf): void {
    held.stop()
    if (this.#all.get(key) === held) this.#all.delete(key)
  }

  #dropOldest(): void {
    let surplus = [...this.#all.values()].filter(({ last }) => last).length - leavesMax
    for (const [key, held] of this.#all) if (held.readers === 0 && surplus-- > 0) this.#drop(key, held)
  }

  #sweepLater(): void {
    const { clock } = this.#parts
    if (this.#all.size === 0) return
    this.#cancelSweep ??= clock.after(sweepMs, () => {
      this.#cancelSweep = undefined
      for (const [key, held] of this.#all) {
        const retentionMs = held.refusal && held.refusal.status < 429 ? abandonedMs : unusedMs
        if (held.readers === 0 && clock.nowMs() - held.askedAtMs >= retentionMs) this.#drop(key, held)
      }
      this.#sweepLater()
    })
  }
}

function clockFaultOf({ last, isEarly, isLate }: RenewedLeaf): string | undefined {
  if (!last || (!isEarly && !isLate)) return undefined
  const fault = isEarly
    ? `is not valid until ${new Date(last.validAfterMs).toISOString()}`
    : 'has already expired when the leader issues it'
  return `${fault}; compare the clocks of this host and the leader. The agent keeps requesting a new one`
}

function tooMany(): Error {
  return failure('api.busy', {
    reason: `clients are waiting for ${2 * leavesMax} different leaf certificates on this agent`,
  })
}
