/**
 * Returns freed memory to the system where V8 would not. Not for applications that embed an agent: their memory is not ours, and Node.js
 * would warn there that `node:ffi` is experimental.
 */
import { readFileSync } from 'node:fs'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { loadMallocTrim } from '../../system/node-internals/libc.ts'
import { MiB } from '../../formats/bytes.ts'
import { hostMemoryBytes, memory } from '../../system/memory.ts'

/** By then, the agent has long since joined the cluster. */
const delayMs = 10_000
/** Above this share of the host's memory, garbage could get the process killed. */
const tightShare = 0.75
/** A full collection of a larger heap would pause a leader for too long. Its host has room for the garbage. */
const heapBytesMax = 256 * MiB
/** Collections take at most this share of the time, … */
const timeShare = 0.25
/** … except above this share of the host's memory. */
const urgentShare = 0.85
/**
 * A collection during a flood may leave the process just above `urgentShare`. Waiting out the time share then let 100 MiB
 * of new garbage pile up, which gets a small container killed. So growth by this share makes the next collection urgent.
 */
const regrowthShare = 0.04

/**
 * Frees the memory that a client agent needed only at startup. An idle agent allocates so little that V8 would never run a full
 * collection. After this one, V8 notices that the process is idle, and returns more memory in small steps.
 */
export async function collectGarbageAfter<T>(start: Promise<T>): Promise<T> {
  const started = await start
  setTimeout(() => void reclaimer().then((reclaim) => reclaim()), delayMs).unref()
  return started
}

/** V8 frees response buffers only when its heap is full, and is unaware of the container's memory limit. */
export function collectGarbageWhenTight(): void {
  const hostBytes = hostMemoryBytes()
  if (process.platform !== 'linux') return
  let reclaim: (() => void) | 'loading' | undefined
  let notBeforeMs = 0
  let urgentAbove = urgentShare
  memory.onGrowth = () => {
    if (reclaim === 'loading' || process.memoryUsage.rss() < hostBytes / 2) return
    if (!reclaim) {
      reclaim = 'loading'
      return void reclaimer().then((loaded) => (reclaim = loaded))
    }
    const beganMs = performance.now()
    const isDue = anonymousBytes() / hostBytes > (beganMs >= notBeforeMs ? tightShare : urgentAbove)
    if (!isDue || getHeapStatistics().used_heap_size > heapBytesMax) return
    reclaim()
    const leftShare = anonymousBytes() / hostBytes
    urgentAbove = leftShare < urgentShare ? urgentShare : leftShare + regrowthShare
    notBeforeMs = beganMs + (performance.now() - beganMs) / timeShare
  }
}

/** Counts only anonymous memory, because the kernel can evict file pages. Returns 0 if no descriptor is free. */
function anonymousBytes(): number {
  try {
    return 1_024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))?.[1] ?? 0)
  } catch {
    return 0
  }
}

async function reclaimer(): Promise<() => void> {
  // While the flag is set, V8 rejects all cached compiled code, including that of Node.js itself.
  setFlagsFromString('--expose-gc')
  const gc = runInNewContext('gc') as (options?: { readonly type: 'minor' }) => void
  setFlagsFromString('--no-expose-gc')
  // Without glibc, freed native memory is not returned to the system.
  const trim = await loadMallocTrim().catch(() => undefined)
  return () => {
    gc()
    // Buffers are freed in the background, and at the latest by the next collection.
    gc({ type: 'minor' })
    trim?.(0n)
  }
}
