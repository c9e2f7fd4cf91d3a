import { PerformanceObserver } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import type { Clock } from '../../base/clock.ts'
import type { Metrics } from '../../domain/metrics.ts'
import { unsharedBytes } from './unshared-memory.ts'

/** How often the event loop delay is measured. */
const sampleIntervalMs = 1_000
/** The sampling interval while the delay is below `idleDelayMs`, so that an idle agent can sleep. */
const idleIntervalMs = 5_000
const idleDelayMs = 10

/** Measures memory, garbage collection and the event loop. The returned function stops this. */
export function measureRuntime(metrics: Metrics, clock: Clock): () => void {
  metrics.gauge('runtime.alloc_bytes', () => getHeapStatistics().used_heap_size)
  metrics.gauge('runtime.external_bytes', () => getHeapStatistics().external_memory)
  metrics.gauge('runtime.sys_bytes', unsharedBytes)

  const pauses = metrics.meter('runtime.gc_pause_ns')
  let pausedNs = 0
  let runs = 0
  const collections = new PerformanceObserver((seen) => {
    for (const { duration } of seen.getEntries()) {
      pauses.add(duration * 1e6)
      pausedNs += duration * 1e6
      runs++
    }
  })
  metrics.gauge('runtime.total_gc_pause_ns', () => Math.round(pausedNs))
  metrics.gauge('runtime.total_gc_runs', () => runs)
  collections.observe({ entryTypes: ['gc'] })

  const delays = metrics.meter('runtime.event_loop_delay')
  let dueMs = clock.nowMs() + sampleIntervalMs
  const look = (): void => {
    const nowMs = clock.nowMs()
    const delayMs = Math.max(0, nowMs - dueMs)
    delays.add(delayMs)
    const intervalMs = delayMs < idleDelayMs ? idleIntervalMs : sampleIntervalMs
    dueMs = nowMs + intervalMs
    cancelTimer = clock.after(intervalMs, look)
  }
  let cancelTimer = clock.after(sampleIntervalMs, look)
  return () => {
    cancelTimer()
    collections.disconnect()
  }
}
