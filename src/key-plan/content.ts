/** What a key contains, in a form that Node.js and browsers share. */
import { semaphoreFlags } from '../domain/semaphore.ts'

export interface Content {
  readonly value: Uint8Array
  /** Decimal digits, because flags have 64 bits. */
  readonly flags: string
  /** A duration such as `30s`. */
  readonly expire?: string | undefined
}

export interface StoredKey extends Content {
  readonly key: string
  /** Its `ModifyIndex`. */
  readonly index: number
  readonly isLocked: boolean
}

export interface ContentJson {
  readonly Value: string | null
  readonly Flags: number | bigint | string
}

/** A row of `GET /v1/kv`. */
export interface KeyJson extends ContentJson {
  readonly Key: string
  readonly ModifyIndex: number
  readonly Session?: string | undefined
  readonly Expire?: string | undefined
}

/** Work that its caller may pause wherever it yields, which is once for each key. */
export type Steps<T> = Generator<void, T, void>

/** Takes all steps without a pause. */
export function finish<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}

export function contentOf({ Value, Flags }: ContentJson): Content {
  return { value: Uint8Array.fromBase64(Value ?? ''), flags: String(Flags) }
}

/** No session holds the key that lists a semaphore's holders, but they all lose the lock without it. */
export const isLock = (session: unknown, flags: string): boolean =>
  !!session || flags === String(semaphoreFlags)

export function storedKeyOf(row: KeyJson): StoredKey {
  const { value, flags } = contentOf(row)
  const isLocked = isLock(row.Session, flags)
  return { key: row.Key, value, flags, index: row.ModifyIndex, isLocked, expire: row.Expire }
}

/** Undefined stands for a key that does not exist. */
export function isSame(one: Content | undefined, other: Content | undefined): boolean {
  if (!one || !other) return one === other
  return one.flags === other.flags && one.expire === other.expire && areEqual(one.value, other.value)
}

export function areEqual(one: Uint8Array, other: Uint8Array): boolean {
  if (one.length !== other.length) return false
  for (let at = 0; at < one.length; at++) if (one[at] !== other[at]) return false
  return true
}

/** Keeps a byte-order mark. Undefined for binary data. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return bytes.includes(0)
      ? undefined
      : new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
