import { setImmediate as nextTurn } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { Outbox } from '../../../src/agent/link/outbox.ts'
import { StreamedBodies } from '../../../src/agent/link/streamed-bodies.ts'
import type { Frames } from '../../../src/gen/proconsul/agent/v1/Frames.ts'

const long = 'x'.repeat(100_000)

test.each([
  { what: 'addresses', head: { query: long } },
  { what: 'headers', head: { headers: { 'cache-control': long } } },
])(
  'requests with long $what that had to wait do not leave as one message, which nobody would take',
  ({ head }) => {
    const counts: (number | undefined)[] = []
    const write = ({ frames }: Frames): boolean => counts.push(frames?.length) > 0
    const outbox = new Outbox({ write, once: () => {} })
    for (let id = 1; id <= 100; id++)
      outbox.add({ id, request: { method: 'GET', path: '/v1/kv/a', ...head } })
    expect(outbox.queuedBytes).toBeGreaterThanOrEqual(10_000_000)
    outbox.open()
    expect(new Set(counts)).toEqual(new Set([2]))
    expect(outbox.queuedBytes).toBe(0)
  },
)

test('a streamed body is not read while the connection is backed up, whatever its window allows', async () => {
  let drain = (): void => {}
  let isTaking = false
  const outbox = new Outbox({ write: () => isTaking, once: (_, run) => (drain = run) })
  outbox.open()
  let read = 0
  async function* source(): AsyncGenerator<Buffer> {
    while (read < 20) {
      read++
      yield Buffer.alloc(100)
      await nextTurn()
    }
  }
  const bodies = new StreamedBodies(outbox)
  bodies.send(1, source())
  bodies.receive({ id: 1, grant: 1_000_000 })
  const pass = async (): Promise<void> => {
    for (let turn = 0; turn < 50; turn++) await nextTurn()
  }
  await pass()
  expect([read, outbox.queuedBytes]).toEqual([2, 0])
  isTaking = true
  drain()
  await pass()
  expect(read).toBe(20)
})
