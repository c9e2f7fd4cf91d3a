/** Frees the memory that only the start of a client agent needed. A server could not pause for that. */
import type { Clock } from '../base/clock.ts'

/** When the agent has long joined the others. */
const delayMs = 10_000

/**
 * An idle agent allocates so little that V8 would never run a full collection. After this one, V8 notices that the
 * process is idle, and returns more memory in small steps.
 *
 * Does nothing in other programs that contain an agent: their memory is not ours, and Node.js would warn there that
 * `node:ffi` is experimental. Only our own program runs with `--expose-gc`.
 */
export function collectStartGarbage(clock: Clock): () => void {
  return clock.after(delayMs, () => {
    if (!globalThis.gc) return
    globalThis.gc()
    // Other systems and older releases of Node.js keep the memory.
    trimHeap().catch(() => {})
  })
}

/** Returns free memory of C++ to the system. */
async function trimHeap(): Promise<void> {
  const { dlopen } = await import('node:ffi')
  const { functions: system } = dlopen(null, { malloc_trim: { arguments: ['u64'], return: 'i32' } })
  system.malloc_trim(0n)
}
