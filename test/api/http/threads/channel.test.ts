import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { receiver, Sender, type Batch } from '../../../../src/api/http/threads/channel.ts'
import type { ToMain } from '../../../../src/api/http/threads/messages.ts'
import { Relay } from '../../../../src/api/http/threads/relay.ts'
import { SharedMemory } from '../../../../src/api/http/threads/shared-memory.ts'
import { eventually } from '../../../support/eventually.ts'

function channel<Message>() {
  const [batches, received] = [new Array<Batch>(), new Array<readonly [Message, Buffer]>()]
  const receive = receiver<Message>((message, bytes) => received.push([message, bytes]))
  const sender = new Sender<Message>((batch) => {
    batches.push(batch)
    receive(structuredClone(batch))
  })
  return { sender, batches, received }
}

test('the messages of a turn travel together, in order, each with its bytes', async () => {
  const { sender, batches, received } = channel<string>()
  sender.send('a', Buffer.from('one'))
  sender.send('b')
  sender.share('c', Buffer.from('two'))
  await nextTurn()
  expect(batches).toHaveLength(1)
  expect(received.map(([message, bytes]) => `${message} ${bytes}`)).toEqual(['a one', 'b ', 'c two'])
})

test('a body for many readers travels once, until others have displaced it', () => {
  const { sender, batches, received } = channel<number>()
  const body = Buffer.alloc(34_000, 'x')
  const share = (bytes: Buffer, readers: number): number => {
    for (let reader = 0; reader < readers; reader++) sender.share(reader, bytes)
    sender.flush()
    return batches.at(-1)?.[1]?.byteLength ?? 0
  }
  expect([share(body, 64), share(body, 64)]).toEqual([34_000, 0])
  expect(new Set(received.map(([, bytes]) => bytes)).size).toBe(1)
  share(Buffer.alloc(32 * 1_048_576), 1)
  expect(share(body, 2)).toBe(34_000)
  expect(received.at(-1)?.[1].equals(body)).toBe(true)
})

test('readers who take turns with large bodies share one copy of each', () => {
  const { sender, batches, received } = channel<number>()
  const bodies = [1, 2, 3].map((fill) => Buffer.alloc(11 * 1_048_576, fill))
  for (const rounds of [3, 1]) {
    for (let round = 0; round < rounds; round++)
      for (const [at, body] of bodies.entries()) sender.share(at, body)
    sender.flush()
    sender.share(3, Buffer.alloc(2_000))
    sender.flush()
  }
  expect(batches[0]?.[1]?.byteLength).toBe(33 * 1_048_576)
  const large = received.filter(([at]) => at < 3)
  expect(new Set(large.map(([, bytes]) => bytes)).size).toBe(3)
  expect(large.every(([at, bytes]) => bytes[0] === at + 1)).toBe(true)
})

test('a read never shares a barrier that was sent before it arrived', () => {
  const { sender, received } = channel<ToMain>()
  const relay = new Relay(sender)
  const [first, second] = [relay.barrier(), relay.barrier()]
  sender.flush()
  const late = relay.barrier()
  sender.flush()
  expect([second === first, late === first, received.length]).toEqual([true, false, 2])
})

test('a thread knows the age of the state only while the main thread vouches for it', async () => {
  const main = new SharedMemory()
  const thread = new SharedMemory(main.buffer)
  expect(thread.lastContactMs()).toBeUndefined()
  const ageAfter = (age: number | 'leads') =>
    eventually('the thread looks in time', () => {
      main.vouch(age)
      const ms = thread.lastContactMs()
      return ms !== undefined && { ms }
    })
  expect((await ageAfter(700)).ms).toBeGreaterThanOrEqual(700)
  expect((await ageAfter('leads')).ms).toBe(0)
  await eventually('the silence is noticed', () => thread.lastContactMs() === undefined)
})
