import { unixMsOf, type Value } from '../../formats/msgpack/value.ts'

/** Seconds between the years 1 and 1970. */
const unixEpoch = 62_135_596_800n

/** A time as Go encodes it: version, seconds since the year 1, nanoseconds, and -1 for UTC. */
export function encodeTime(text: unknown): Buffer {
  const ms = Date.parse(String(text))
  const bytes = Buffer.alloc(15)
  bytes[0] = 1
  bytes.writeInt16BE(-1, 13)
  // An absent time is that of year 1, which is before all others.
  if (Number.isNaN(ms)) return bytes
  bytes.writeBigInt64BE(BigInt(Math.floor(ms / 1_000)) + unixEpoch, 1)
  bytes.writeInt32BE((((ms % 1_000) + 1_000) % 1_000) * 1_000_000, 9)
  return bytes
}

/** As text for JSON. Undefined for an absent time. */
export function decodeTime(value: Value): Buffer | undefined {
  const ms = unixMsOf(value)
  return ms === undefined ? undefined : Buffer.from(new Date(ms).toISOString())
}
