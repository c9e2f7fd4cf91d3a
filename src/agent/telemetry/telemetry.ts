/** Collects the metrics of this agent in intervals of 10 s, as Consul does. */
import type { Clock } from '../../base/clock.ts'
import type {
  AllMetrics,
  GaugeName,
  LabelledValue,
  Labels,
  Meter,
  MeterName,
  Metrics,
} from '../../domain/metrics.ts'
import { compareText } from '../../base/order.ts'
import type { MeterReport, MetricReport } from '../../ports/metrics.ts'
import type { MetricFilter } from '../../config/telemetry.ts'
import { Tally } from './tally.ts'

const intervalMs = 10_000

interface TelemetryParts {
  readonly clock: Clock
  readonly wallNowMs: () => number
  readonly table: AllMetrics
}

interface TelemetrySettings {
  /** Precedes every name, followed by a dot. */
  readonly prefix: string
  /** If set, follows the prefix in the names of gauges. */
  readonly hostName?: string
  /** Undefined: all metrics are reported. */
  readonly filter?: MetricFilter
}

interface Gauge {
  readonly read: () => number | undefined
  readonly neutral: (() => number) | undefined
  lastPushed?: number | undefined
}

/** The neutral value is not repeated, because without host names it would overwrite another agent's real one. */
function valueToPush(gauge: Gauge): number | undefined {
  const [value, before] = [gauge.read(), gauge.lastPushed]
  gauge.lastPushed = value ?? gauge.neutral?.()
  return gauge.lastPushed === before ? value : gauge.lastPushed
}

class Series implements Meter {
  readonly name: MeterName
  readonly labels: Labels
  /** The previous interval. */
  last = new Tally()
  current = new Tally()
  /** The totals of all completed intervals. */
  #total = { count: 0, sum: 0 }

  constructor(name: MeterName, labels: Labels) {
    this.name = name
    this.labels = labels
  }

  get total(): MeterReport['total'] {
    const { count, sum } = this.#total
    return { count: count + this.current.count, sum: sum + this.current.sum }
  }

  add(value: number): void {
    this.current.add(value)
  }

  turn(): void {
    this.#total = this.total
    const spare = this.last
    spare.clear()
    this.last = this.current
    this.current = spare
  }
}

export class Telemetry implements Metrics {
  readonly #parts: TelemetryParts
  #settings: TelemetrySettings
  readonly #series = new Map<string, Series>()
  readonly #gauges = new Map<GaugeName, Gauge>()
  readonly #ofNamespaces = new Map<GaugeName, Set<Gauge['read']>>()
  readonly #labelled = new Map<GaugeName, () => readonly LabelledValue[]>()
  #beganMs: number
  /** Undefined during the first interval. */
  #lastBeganMs: number | undefined

  constructor(parts: TelemetryParts, settings: TelemetrySettings) {
    this.#parts = parts
    this.#settings = settings
    this.#beganMs = parts.wallNowMs()
  }

  meter(name: MeterName, labels: Labels = {}): Meter {
    const key = [name, ...Object.values(labels)].join(' ')
    return this.#series.getOrInsertComputed(key, () => new Series(name, labels))
  }

  gauge(name: GaugeName, read: () => number | undefined, neutral?: () => number): void {
    this.#gauges.set(name, { read: () => this.#combined(name, read()), neutral })
  }

  labelledGauge(name: GaugeName, read: () => readonly LabelledValue[]): void {
    this.#labelled.set(name, read)
  }

  /** Includes the value of another namespace in a gauge, until the returned function is called. */
  addToGauge(name: GaugeName, read: Gauge['read']): () => void {
    if (!this.#gauges.has(name)) this.gauge(name, () => undefined)
    const others = this.#ofNamespaces.getOrInsertComputed(name, () => new Set()).add(read)
    return () => void others.delete(read)
  }

  #combined(name: GaugeName, own: number | undefined): number | undefined {
    const others = Array.from(this.#ofNamespaces.get(name) ?? [], (read) => read())
    const values = [own, ...others].filter((value) => value !== undefined)
    if (values.length <= 1) return values[0]
    const { acrossNamespaces } = this.#parts.table[name]
    return acrossNamespaces ? Math[acrossNamespaces](...values) : values.reduce((sum, value) => sum + value)
  }

  /** Takes effect with the next report. */
  setFilter(filter: MetricFilter): void {
    this.#settings = { ...this.#settings, filter }
  }

  /** Calls `onInterval`, if given, at the end of each interval. The returned function stops this. */
  start(onInterval?: (report: MetricReport) => void): () => void {
    const { clock, wallNowMs } = this.#parts
    const next = (): (() => void) => {
      const leftMs = intervalMs - (wallNowMs() % intervalMs)
      // Timers may fire slightly early by this clock; the remainder is not an interval.
      return clock.after(leftMs < intervalMs / 10 ? leftMs + intervalMs : leftMs, turn)
    }
    const turn = (): void => {
      cancelTimer = next()
      this.#lastBeganMs = this.#beganMs
      this.#beganMs = wallNowMs()
      for (const series of this.#series.values()) series.turn()
      onInterval?.(this.#report(valueToPush))
    }
    let cancelTimer = next()
    return () => cancelTimer()
  }

  /** Metrics of the last complete interval, or of the first one while it lasts. Gauges have their current values. */
  report(): MetricReport {
    return this.#report(({ read }) => read())
  }

  #report(valueOf: (gauge: Gauge) => number | undefined): MetricReport {
    const { prefix, hostName, filter } = this.#settings
    const { table } = this.#parts
    const isReported = ({ name }: { readonly name: string }): boolean => !filter || isWanted(filter, name)
    const gaugePrefix = hostName === undefined ? prefix : `${prefix}.${hostName}`
    const gauges = [...this.#gauges].flatMap(([name, gauge]) => {
      const value = valueOf(gauge)
      return value === undefined ? [] : [{ name: `${gaugePrefix}.${name}`, help: table[name].help, value }]
    })
    for (const [name, read] of this.#labelled)
      for (const each of read())
        gauges.push({ name: `${gaugePrefix}.${name}`, help: table[name].help, ...each })
    const meters = Array.from(this.#series.values(), (series): MeterReport => ({
      name: `${prefix}.${series.name}`,
      kind: table[series.name].kind,
      help: table[series.name].help,
      labels: series.labels,
      interval: this.#lastBeganMs === undefined ? series.current : series.last,
      total: series.total,
    }))
    return {
      beganMs: this.#lastBeganMs ?? this.#beganMs,
      intervalMs,
      gauges: gauges.filter(isReported).toSorted(byName),
      meters: meters.filter(isReported).toSorted(byName),
    }
  }
}

function byName(a: { readonly name: string }, b: { readonly name: string }): number {
  return compareText(a.name, b.name)
}

/** Decides which metrics are reported: the rule with the longest matching prefix wins. */
function isWanted({ usual, rules }: MetricFilter, name: string): boolean {
  let best = { prefix: '', wanted: usual }
  for (const rule of rules) {
    if (!name.startsWith(rule.prefix) || rule.prefix.length < best.prefix.length) continue
    // Of two rules for the same prefix, the one that hides wins.
    if (rule.prefix.length > best.prefix.length || !rule.wanted) best = rule
  }
  return best.wanted
}
