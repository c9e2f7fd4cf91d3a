/** Reads the output of V8's `--trace-gc-nvp`, which has one line for each garbage collection. */

export interface HeapTraffic {
  readonly collections: number
  readonly allocatedBytes: number
  /** Moved from the young generation to the old one, where only a full collection can free them. */
  readonly promotedBytes: number
}

/** Depending on its release, V8 prints `name=1` or `"name":1`. */
export function readHeapTraffic(trace: string): HeapTraffic {
  const values = (name: string): number[] =>
    [...trace.matchAll(new RegExp(`[ "]${name}"?[=:](\\d+)`, 'g'))].map(([, bytes]) => Number(bytes))
  const sum = (name: string): number => values(name).reduce((total, bytes) => total + bytes, 0)
  return {
    collections: values('promoted').length,
    allocatedBytes: sum('allocated'),
    promotedBytes: sum('promoted'),
  }
}

/** A client agent keeps nothing of a put. One finished request that stays reachable costs about ten times as much. */
const promotedBytesMax = 300

/** What is wrong with the heap of a client agent that has forwarded these puts, if anything. */
export function judgePuts({ collections, promotedBytes }: HeapTraffic, puts: number): string | undefined {
  if (collections === 0)
    return `V8 reported no collection during ${puts} puts; check the format of --trace-gc-nvp`
  const bytes = Math.round(promotedBytes / puts)
  if (bytes <= promotedBytesMax) return undefined
  return `the client agent promotes ${bytes} bytes for each put, and the limit is ${promotedBytesMax}; see bench/DESIGN.md`
}
