/** How much memory this process may use. */
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { defaultHeapOption } from './application-variables.ts'
import { MiB } from '../formats/bytes.ts'

/** What Node.js takes for the limit. With cgroup v1, that may be a mere reservation. */
const reportedBytes = (): number => Math.min(process.constrainedMemory() || Infinity, totalmem())

/** The container's memory limit if there is one, otherwise the host's memory. */
export function hostMemoryBytes(): number {
  const [reported, total] = [reportedBytes(), totalmem()]
  return reported < total ? Math.min(hardLimit(reported, readOrEmpty), total) : total
}

/** Replaces a soft limit of cgroup v1 with the hard limit, including that of a parent group. */
export function hardLimit(reported: number, read: (file: string) => string): number {
  const [, group = ''] = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(read('/proc/self/cgroup')) ?? []
  // A container has its own group at the root.
  const folder = [`/sys/fs/cgroup/memory${group}`, '/sys/fs/cgroup/memory'].find(
    (each) => Number(read(`${each}/memory.soft_limit_in_bytes`)) === reported,
  )
  if (folder === undefined) return reported
  const [, inherited] = /^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`)) ?? []
  return Number(inherited ?? read(`${folder}/memory.limit_in_bytes`)) || reported
}

/** The default heap limit of an agent. Node.js would apply a percentage to a reservation. */
export function heapOption(): string {
  const bytes = hostMemoryBytes()
  return bytes > reportedBytes()
    ? `--max-old-space-size=${Math.floor((0.75 * bytes) / MiB)}`
    : defaultHeapOption
}

function readOrEmpty(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return '' // Another system, or cgroup v2.
  }
}
