import type { Meter } from '../../domain/metrics.ts'

/** Buckets have a width of an eighth of their value, from 2^-10 to 2^30. */
const bucketsMax = 40 * 8
const firstBucket = (127 - 10) * 8

const float = new Float32Array(1)
const bits = new Uint32Array(float.buffer)

/** The exponent and the first three binary digits of a value are the number of its bucket. */
function bucketOf(value: number): number {
  float[0] = value
  return Math.min(Math.max(((bits[0] as number) >>> 20) - firstBucket, 0), bucketsMax - 1)
}

/** The middle of a bucket. */
function valueIn(bucket: number): number {
  bits[0] = (bucket + firstBucket) * 2 ** 20 + 2 ** 19
  return float[0] as number
}

/** The values added during one interval. They are 0 or more. */
export class Tally implements Meter {
  count = 0
  sum = 0
  min = Number.POSITIVE_INFINITY
  max = 0
  #squares = 0
  readonly #buckets = new Uint32Array(bucketsMax)

  add(value: number): void {
    this.count++
    this.sum += value
    this.#squares += value * value
    if (value < this.min) this.min = value
    if (value > this.max) this.max = value
    const bucket = bucketOf(value)
    this.#buckets[bucket] = (this.#buckets[bucket] as number) + 1
  }

  get mean(): number {
    return this.count === 0 ? 0 : this.sum / this.count
  }

  get deviation(): number {
    const { count, sum } = this
    if (count < 2) return 0
    return Math.sqrt(Math.max(0, (count * this.#squares - sum * sum) / (count * (count - 1))))
  }

  /** The value that this fraction of all values does not exceed, accurate to a sixteenth; NaN if there are none. */
  quantile(share: number): number {
    let left = share * this.count
    for (const { value, count } of this.distinct()) {
      left -= count
      if (left <= 0) return value
    }
    return Number.NaN
  }

  /** The distinct values, rounded to a sixteenth, smallest first. */
  *distinct(): Iterable<{ readonly value: number; readonly count: number }> {
    if (this.count === 0) return
    for (let bucket = bucketOf(this.min), last = bucketOf(this.max); bucket <= last; bucket++) {
      const count = this.#buckets[bucket] as number
      if (count > 0) yield { value: Math.min(Math.max(valueIn(bucket), this.min), this.max), count }
    }
  }

  clear(): void {
    this.count = 0
    this.sum = 0
    this.min = Number.POSITIVE_INFINITY
    this.max = 0
    this.#squares = 0
    this.#buckets.fill(0)
  }
}
