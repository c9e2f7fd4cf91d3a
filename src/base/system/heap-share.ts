import { getHeapStatistics } from 'node:v8'

/** A part of the memory that the objects of this process may take, in bytes. */
export function heapShare(share: number): number {
  return Math.floor(getHeapStatistics().heap_size_limit * share)
}
