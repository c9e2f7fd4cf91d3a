/**
 * The *envelope* precedes each log entry for a namespace other than `default`: a number, the namespace's
 * creation index, the length of its name, and the name.
 *
 * A write can enter the log behind the deletion of its namespace, and behind the creation of another with the
 * same name. The index keeps it out of that successor.
 */
import { otherNumbers } from '../commands/core-commands.ts'

const lengthAt = 9
const nameAt = 10

export function encodeEnvelope(name: string, createIndex: number): Buffer {
  const bytes = Buffer.alloc(nameAt + name.length)
  bytes[0] = otherNumbers.envelope
  bytes.writeDoubleBE(createIndex, 1)
  bytes[lengthAt] = name.length
  bytes.write(name, nameAt, 'latin1')
  return bytes
}

/** Undefined for an entry of `default`. */
export function envelopeOf(entry: Buffer): Buffer | undefined {
  return entry[0] === otherNumbers.envelope
    ? entry.subarray(0, nameAt + entry.readUInt8(lengthAt))
    : undefined
}

export const nameOnEnvelope = (envelope: Buffer): string => envelope.toString('latin1', nameAt)
