/** What a real agent has once for its process or machine. None of it sends a message. See `light-parts.ts`. */
import type { Condition } from '../../src/domain/condition.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { routes } from '../../test/support/routes.ts'
import { thisHost } from './starting-host.ts'

/** One host in this many has a condition. */
const conditionEvery = 50

const ignore = (): void => {}

export const startTelemetry = () => ({
  telemetry: { ...silentMetrics, addToGauge: () => ignore },
  stop: ignore,
})

export const checkNodeInternals = (): readonly string[] => []

/** The product calls it with `new`, and all hosts get the same table. */
export function RouteTable(): typeof routes {
  return routes
}

export class HostWatch {
  readonly #hasChanged = thisHost().number % conditionEvery === conditionEvery - 1

  conditions(): readonly Condition[] {
    return this.#hasChanged ? [{ code: 'host-changed', message: 'this host has another name' }] : []
  }
}
