/** The metrics that an agent measured. */
import type { Labels } from '../domain/metrics.ts'

/** The metrics of the last complete interval, and since the start. */
export interface MetricReport {
  /** Wall-clock time at which the interval started. */
  readonly beganMs: number
  readonly intervalMs: number
  /** Current values. Gauges and meters are sorted by name. */
  readonly gauges: readonly GaugeReport[]
  readonly meters: readonly MeterReport[]
}

export interface GaugeReport {
  readonly name: string
  readonly help: string
  readonly value: number
  readonly labels?: Labels
}

export interface MeterReport {
  readonly name: string
  readonly kind: 'counter' | 'sample'
  readonly help: string
  readonly labels: Labels
  readonly interval: {
    readonly count: number
    readonly sum: number
    readonly min: number
    readonly max: number
    readonly mean: number
    readonly deviation: number
    /** Returns the value that this share of all measurements does not exceed, or NaN if there are none. */
    quantile(share: number): number
    /** Returns the rounded measurements with their counts. */
    distinct(): Iterable<{ readonly value: number; readonly count: number }>
  }
  readonly total: { readonly count: number; readonly sum: number }
}
