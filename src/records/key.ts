/** An entry of the key/value store. */
import { field, internal, optional, record, stamps } from './record.ts'
import { base64, count, text, textOrNone, type Type, type TypeOf } from './types.ts'

const value: Type<Buffer | undefined> = {
  shape: base64.shape,
  read: (bytes) => (Buffer.isBuffer(bytes) && bytes.length > 0 ? bytes : undefined),
  write: (bytes) => bytes,
  toJson: (bytes) => bytes?.toString('base64') ?? null,
  fromJson: (json, at) => value.read(base64.write(base64.fromJson(json, at))),
  accepts: (bytes) => bytes === undefined || Buffer.isBuffer(bytes),
}

const flags: Type<number | bigint> = {
  shape: count.shape,
  read: (given) => (typeof given === 'bigint' ? given : count.read(given)),
  write: (given) => given,
  toJson: (given) => given,
  fromJson: (json, at) =>
    typeof json === 'bigint' && BigInt.asUintN(64, json) === json ? json : count.fromJson(json, at),
  accepts: (given) => typeof given === 'bigint' || count.accepts(given),
}

export const key = record({
  key: field('Key', text),
  /** Undefined if empty, which the API shows as null. */
  value: field('Value', value),
  /** An unsigned 64-bit number. A bigint only above 2^53. */
  flags: field('Flags', flags),
  lockIndex: field('LockIndex', count),
  session: field('Session', textOrNone, { empty: 'omitted' }),
  /** When `session` locked it, in seconds since 1970. Missing if unknown, because versions were not kept at that time. */
  lockedAt: optional(internal(count)),
  /** The leader deletes the key if nobody writes it for this long. */
  expireMs: optional(internal(count)),
  /** With `expireMs`: the log index of the last write, even of an identical one. */
  renewedAt: optional(internal(count)),
  ...stamps,
})

export interface KvRecord extends TypeOf<typeof key> {}
