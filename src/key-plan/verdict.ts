/** Judges a change by the health of services over time. */
import { realStatus } from '../domain/protected-status.ts'

/** A row of `GET /v1/health/service`. */
export interface InstanceJson {
  readonly Node?: { readonly Node: string; readonly Address: string }
  readonly Service?: { readonly Address: string; readonly PeerName?: string }
  readonly Protected?: boolean
  readonly Checks: readonly {
    readonly Status: string
    readonly Output?: string
    readonly ServiceID?: string
    readonly Interval?: string
  }[]
}

/** Maintenance is a critical check, and so counts as unhealthy. */
export function isHealthy({ Checks, Protected = false }: InstanceJson): boolean {
  return Checks.every((check) => realStatus(check, Protected) === 'passing')
}

export interface Watched {
  readonly service: string
  readonly min: number
  /** At the last reading; undefined if that failed. */
  readonly healthy: number | undefined
  /** These are totals, so that a crash loop adds up. */
  readonly watchedMs: number
  readonly belowMs: number
  readonly unreadableMs: number
}

export interface Timing {
  readonly durationMs: number
  readonly graceMs: number
}

export type Verdict =
  | { readonly kind: 'passed' }
  | { readonly kind: 'watching'; readonly leftMs: number }
  | { readonly kind: 'failed' | 'unreadable'; readonly cause: Watched }

/** A command that was suspended has seen nothing meanwhile. */
const gapMsMax = 5_000

export function watch(service: string, min: number, healthy: number): Watched {
  return { service, min, healthy, watchedMs: 0, belowMs: 0, unreadableMs: 0 }
}

/** Adds a reading that came `gapMs` after the previous one. */
export function observe(last: Watched, healthy: number | undefined, gapMs: number): Watched {
  if (healthy === undefined) return { ...last, healthy, unreadableMs: last.unreadableMs + gapMs }
  const seenMs = Math.min(gapMs, gapMsMax)
  return {
    ...last,
    healthy,
    watchedMs: last.watchedMs + seenMs,
    belowMs: last.belowMs + (healthy < last.min ? seenMs : 0),
  }
}

export function verdict(all: readonly Watched[], { durationMs, graceMs }: Timing): Verdict {
  const failed = all.find(({ belowMs }) => belowMs > 0 && belowMs >= graceMs)
  if (failed) return { kind: 'failed', cause: failed }
  const unreadable = all.find(({ unreadableMs }) => unreadableMs > graceMs)
  if (unreadable) return { kind: 'unreadable', cause: unreadable }
  const leftMs = Math.max(0, ...all.map(({ watchedMs }) => durationMs - watchedMs))
  const areWell = all.every(({ healthy, min }) => healthy !== undefined && healthy >= min)
  return leftMs === 0 && areWell ? { kind: 'passed' } : { kind: 'watching', leftMs }
}
