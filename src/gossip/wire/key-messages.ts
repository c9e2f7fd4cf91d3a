/** The payloads of serf's keyring queries and their answers. */
import { Reader } from '../../formats/msgpack/reader.ts'
import {
  attempt,
  boolean,
  bytes,
  encodeTyped,
  field,
  list,
  struct,
  text,
  type Kind,
  type Of,
} from './struct.ts'

const keyType = { request: 7, answer: 8 } as const

/** Serf encodes a missing key as an empty one, not as nil. */
const key: Kind<Buffer> = { ...bytes, write: (writer, value) => writer.raw(value) }
const request = struct({ key: field('Key', key) })

const someTexts = list(text)
/** Serf encodes an empty list as nil. */
const texts: typeof someTexts = {
  ...someTexts,
  write: (writer, items) => (items.length === 0 ? writer.nil() : someTexts.write(writer, items)),
}
const answer = struct({
  /** Whether the change was made. */
  result: field('Result', boolean),
  /** The reason for a failure, or a remark. */
  message: field('Message', text),
  /** In base64, like the next field. */
  keys: field('Keys', texts),
  primaryKey: field('PrimaryKey', text),
})
export type KeyAnswer = Of<typeof answer>

export function encodeKeyRequest(raw: Buffer): Buffer {
  return encodeTyped(keyType.request, request, { key: raw })
}

/** Returns undefined if the payload is malformed. */
export function decodeKeyRequest(payload: Buffer): Buffer | undefined {
  if (payload[0] !== keyType.request) return undefined
  return attempt(() => request.read(new Reader(payload, 1)).key)
}

export function encodeKeyAnswer(body: KeyAnswer): Buffer {
  return encodeTyped(keyType.answer, answer, body)
}

/** Returns undefined if the payload is malformed. */
export function decodeKeyAnswer(payload: Buffer): KeyAnswer | undefined {
  if (payload[0] !== keyType.answer) return undefined
  return attempt(() => answer.read(new Reader(payload, 1)))
}
