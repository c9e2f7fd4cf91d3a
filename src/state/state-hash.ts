/** Bytes sampled at each end of a value. Enough to distinguish values, and fast for large ones. */
const sampleBytes = 32

/**
 * A running hash of every change, in order. It reveals servers whose states diverge. Damaged
 * bytes are detected by the checksums of the log.
 */
export class StateHash {
  #a = 0x2545f491
  #b = 0x4f6cdd1d

  /** Set from `ruleLevels.comparableHash` on. */
  ignoresOrder = false

  /** Takes anything that JSON can represent. */
  record(value: unknown): void {
    if (this.ignoresOrder) this.#mix(hashOf(value))
    else this.text(JSON.stringify(value))
  }

  number(value: number): void {
    this.#mix(value | 0)
    this.#mix((value / 0x1_0000_0000) | 0)
  }

  text(value: string): void {
    // As in `#mix`, without storing every step: records are long.
    let [a, b] = [this.#a, this.#b]
    for (let at = 0; at < value.length; at += 1) {
      const unit = value.charCodeAt(at)
      a = Math.imul(a ^ unit, 0x9e3779b1)
      b = Math.imul(b ^ unit, 0x85ebca77) ^ (b >>> 15)
    }
    this.#a = a
    this.#b = b
    this.#mix(value.length)
  }

  bytes(value: Uint8Array): void {
    const tail = Math.max(sampleBytes, value.length - sampleBytes)
    for (let at = 0; at < value.length && at < sampleBytes; at += 1) this.#mix(value[at] as number)
    for (let at = tail; at < value.length; at += 1) this.#mix(value[at] as number)
    this.#mix(value.length)
  }

  /** 16 hexadecimal digits. */
  digest(): string {
    return [this.#a, this.#b].map((lane) => (lane >>> 0).toString(16).padStart(8, '0')).join('')
  }

  /** Continues from the digest of another hash. */
  restore(digest: string): void {
    this.#a = Number.parseInt(digest.slice(0, 8), 16) | 0
    this.#b = Number.parseInt(digest.slice(8), 16) | 0
  }

  #mix(unit: number): void {
    this.#a = Math.imul(this.#a ^ unit, 0x9e3779b1)
    this.#b = Math.imul(this.#b ^ unit, 0x85ebca77) ^ (this.#b >>> 15)
  }
}

/** The same for a value and for its copy from JSON, in whatever order the fields are. */
function hashOf(value: unknown): number {
  if (typeof value === 'string') return hashOfText(value)
  if (typeof value === 'boolean') return value ? 1 : 2
  if (typeof value === 'number' && Number.isFinite(value)) {
    return (value | 0) === value ? combine(3, value) : hashOfText(String(value))
  }
  if (typeof value !== 'object' || value === null) return 0
  if (Array.isArray(value) || value instanceof Uint8Array) {
    let hash = 4
    for (const item of value) hash = combine(hash, hashOf(item))
    return hash
  }
  let sum = 5
  for (const name in value) {
    const field = (value as Readonly<Record<string, unknown>>)[name]
    if (field !== undefined) sum = (sum + combine(hashOfText(name), hashOf(field))) | 0
  }
  return sum
}

function hashOfText(text: string): number {
  let hash = text.length
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193)
  return hash
}

function combine(hash: number, next: number): number {
  const mixed = Math.imul(Math.imul(hash, 0x85ebca77) ^ next, 0x9e3779b1)
  return mixed ^ (mixed >>> 15)
}
