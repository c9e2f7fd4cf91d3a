import { expect, test } from 'vitest'
import { IncomingBody } from '../../../src/agent/link/incoming-body.ts'

test('a body that has exceeded its window keeps no later chunk, and cannot become complete', async () => {
  const body = new IncomingBody({ grant() {}, giveUp() {} }, 100)
  for (const bytes of [300_000, 1]) body.add(Buffer.alloc(bytes))
  body.end('complete')
  const chunks = body[Symbol.asyncIterator]()
  expect((await chunks.next()).value).toHaveLength(300_000)
  await expect(chunks.next()).rejects.toThrow('exceeded its window')
})
