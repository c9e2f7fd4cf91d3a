import type { Ending } from '../../domain/ending.ts'
import type { DeregisterCommand } from '../commands/command.ts'
import type { CheckRecord, NodeRecord, ServiceRecord } from '../records.ts'
import { foldCase } from '../topics.ts'
import type { Host } from './host.ts'

/** An instance as readers last saw it. */
export interface Departure {
  readonly node: NodeRecord
  readonly service: ServiceRecord
  /** Without overrides. */
  readonly registered: ServiceRecord
  readonly nodeChecks: readonly CheckRecord[]
  readonly checks: readonly CheckRecord[]
  readonly ending: Ending | undefined
}

/** The instances that the current log entry has deregistered, for the hooks that run at its end. */
export class Departures {
  readonly #byKey = new Map<string, Departure>()

  /** Call before the command takes effect. */
  note(host: Host, { serviceId, checkId, ending }: DeregisterCommand): void {
    if (serviceId === '' && checkId !== '') return
    const nodeChecks = host.shownChecksOf('')
    for (const { id } of serviceId === '' ? host.services() : [{ id: serviceId }]) {
      const instance = host.instance(id)
      if (!instance) continue
      const { overlaid: service, service: registered } = instance
      const departure = {
        node: host.record,
        service,
        registered,
        nodeChecks,
        checks: host.shownChecksOf(id),
        ending,
      }
      this.#byKey.set(keyOf(host.record.name, id), departure)
    }
  }

  of(node: string, serviceId: string): Departure | undefined {
    return this.#byKey.get(keyOf(node, serviceId))
  }

  clear(): void {
    if (this.#byKey.size > 0) this.#byKey.clear()
  }
}

const keyOf = (node: string, serviceId: string): string => `${serviceId.length}:${serviceId}${foldCase(node)}`
