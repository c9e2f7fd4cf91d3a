/** Warns before V8 terminates this process for exceeding the heap limit. */
import { PerformanceObserver, constants, type PerformanceEntry } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import { defaultHeapOption, inheritedHeapOptions } from '../../system/application-variables.ts'
import type { Logger } from '../../base/logger.ts'
import type { Metrics } from '../../domain/metrics.ts'

const warnShare = 0.8
/** After a warning, heap usage must fall below this fraction before another warning is logged. */
const calmShare = 0.7
const remedy =
  'the agent exits at 100%. Give its host or container more memory, or set --max-old-space-size in PROCONSUL_NODE_OPTIONS'

/** Missing in the types of Node.js. */
interface Collection extends PerformanceEntry {
  readonly detail: { readonly kind: number }
}

export interface HeapUse {
  readonly usedBytes: number
  readonly limitBytes: number
}

const useNow = (): HeapUse => {
  const { used_heap_size: usedBytes, heap_size_limit: limitBytes } = getHeapStatistics()
  return { usedBytes, limitBytes }
}

const inMegabytes = (bytes: number): string => `${Math.round(bytes / 1_048_576)} MB`

/** Evaluates heap usage after full garbage collections; at other times, much of the heap may be garbage. */
export class HeapWatch {
  readonly #log: Logger
  #hasWarned = false
  liveBytes = 0

  constructor(log: Logger) {
    this.#log = log
  }

  collected({ usedBytes, limitBytes }: HeapUse): void {
    this.liveBytes = usedBytes
    const share = usedBytes / limitBytes
    if (share < calmShare) this.#hasWarned = false
    if (share < warnShare || this.#hasWarned) return
    this.#hasWarned = true
    const percent = Math.round(share * 100)
    this.#log.warn(`the JavaScript heap is ${percent}% full; ${remedy}`, {
      used: inMegabytes(usedBytes),
      limit: inMegabytes(limitBytes),
    })
  }
}

export function warnOfInheritedLimit(log: Logger): void {
  const options = inheritedHeapOptions(process.env).join(' ')
  // The Windows executable always uses the default.
  if (options === '' || process.execArgv.includes(defaultHeapOption)) return
  log.warn(
    `NODE_OPTIONS sets the heap size, which a later release will ignore; set PROCONSUL_NODE_OPTIONS=${options} instead`,
  )
}

/** The returned function stops this. */
export function watchHeapLimit(metrics: Metrics, log: Logger): () => void {
  const { limitBytes } = useNow()
  log.info('JavaScript heap', { limit: inMegabytes(limitBytes) })
  const watch = new HeapWatch(log)
  metrics.gauge('runtime.heap_limit_bytes', () => limitBytes)
  metrics.gauge('runtime.live_bytes', () => watch.liveBytes || undefined)
  const collections = new PerformanceObserver((seen) => {
    const entries = seen.getEntries() as Collection[]
    if (entries.some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
      watch.collected(useNow())
  })
  collections.observe({ entryTypes: ['gc'] })
  return () => collections.disconnect()
}
