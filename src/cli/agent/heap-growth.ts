/** Makes full garbage collections less frequent on servers. */
import { PerformanceObserver, constants, type PerformanceEntry } from 'node:perf_hooks'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'

/**
 * V8 often starts a collection when the heap has grown by only 10 MB, which a busy server allocates within a second or
 * two. With this, a server accepts a fifth more writes.
 */
const growthBytes = 67_108_864

/** Missing in the types of Node.js. */
interface Collection extends PerformanceEntry {
  readonly detail: { readonly kind: number }
}

/** Above this live heap size, V8's default policy applies. */
const liveBytesMax = 2.5 * growthBytes

/**
 * By how much the heap may grow after the next collection; with 0, V8 decides. V8 applies this to what survives that
 * collection, which may be all that is in use now. A percentage that suited the last one would let a heap triple just when
 * thousands of clients have connected.
 */
export function growthPercent(usedBytes: number, liveBytes: number): number {
  return liveBytes > liveBytesMax ? 0 : Math.min(Math.ceil((100 * growthBytes) / usedBytes), 300)
}

/**
 * Changes V8 for the whole process until it exits, so this is not for embedded agents. V8 then rejects compiled code that was saved
 * before, so this waits until the agent has started and its modules are loaded.
 */
export async function letHeapGrowAfter<T>(start: Promise<T>): Promise<T> {
  const started = await start
  letHeapGrow()
  return started
}

function letHeapGrow(): void {
  let liveBytes = 0
  let percent: number | undefined
  const adjust = (isAfterFullCollection: boolean): void => {
    const usedBytes = getHeapStatistics().used_heap_size
    if (isAfterFullCollection) liveBytes = usedBytes
    const wanted = growthPercent(usedBytes, liveBytes)
    if (wanted !== percent) setFlagsFromString(`--heap-growing-percent=${wanted}`)
    percent = wanted
  }
  const collections = new PerformanceObserver((seen) => {
    const entries = seen.getEntries() as Collection[]
    adjust(entries.some(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR))
  })
  collections.observe({ entryTypes: ['gc'] })
  adjust(true)
}
