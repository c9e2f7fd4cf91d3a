/** When all that a run created is removed, memory returns. */
import { keptMemory, type KeptMemory } from '../../support/agent-memory.ts'
import type { Site } from './topic.ts'

const mebibyte = 2 ** 20

/** How much an agent may have beyond what it had after its first run: compiled code, and bounded caches that fill up. */
const growthMax = { heap: 24 * mebibyte, buffers: 8 * mebibyte }

export class MemoryWatch {
  readonly #first = new Map<string, KeptMemory>()
  /** The greatest growth so far, in bytes. */
  readonly growth = { heap: 0, buffers: 0 }

  async faults(site: Site): Promise<string[]> {
    const faults: string[] = []
    for (const { name, pid } of Object.values(site.agents)) {
      const kept = await keptMemory(pid)
      const first = this.#first.get(name) ?? kept
      this.#first.set(name, first)
      for (const kind of ['heap', 'buffers'] as const) {
        const growth = kept[kind] - first[kind]
        this.growth[kind] = Math.max(this.growth[kind], growth)
        if (growth > growthMax[kind])
          faults.push(
            `${name} has ${Math.round(growth / mebibyte)} MiB more ${kind} than after its first run`,
          )
      }
    }
    return faults
  }
}
