/** Reserves the memory of large responses that clients have not read yet. */
import type { RegistryError } from '../base/failure.ts'
import { memory, type Release } from './memory.ts'
import { processLocal } from '../base/process-local.ts'

/** Shorter responses are never rejected. */
export const countedBytesMin = 131_072
/** The piece of a long text that is being encoded. */
const streamBytes = 262_144

/** A body counts once, however many readers it has. */
const bodies = processLocal(() => new Map<object, { readers: number; readonly release: Release }>())
const answersByClient = processLocal(() => new Map<string, number>())

/** `answer` is a body, or the stream of a long text. */
export function holdAnswer(client: string, answer: Buffer | AsyncIterable<Buffer>): Release | RegistryError {
  // Each reader of a stream has its own buffers.
  const [key, bytes] = Buffer.isBuffer(answer) ? [answer, answer.length] : [{}, streamBytes]
  const release = bodies.get(key)?.release ?? memory.reserve('answers', bytes, !answersByClient.has(client))
  if (release instanceof Error) return release
  const body = bodies.getOrInsert(key, { readers: 0, release })
  body.readers++
  count(client, 1)
  // The caller may keep the result for longer than the body.
  let held: object | undefined = key
  return () => {
    if (!held) return
    count(client, -1)
    if (--body.readers === 0 && bodies.delete(held)) release()
    held = undefined
  }
}

function count(client: string, change: number): void {
  const answers = (answersByClient.get(client) ?? 0) + change
  if (answers === 0) answersByClient.delete(client)
  else answersByClient.set(client, answers)
}
