import { getHeapStatistics } from 'node:v8'

/** Returns a fraction of the heap limit, in bytes. */
export function heapShare(share: number): number {
  return Math.floor(getHeapStatistics().heap_size_limit * share)
}
