/** Many different large answers at once. */
import { expect, test } from 'vitest'
import { UnreadAnswers } from '../../src/api/http/unread-answers.ts'
import { MiB } from '../../src/base/syntax/bytes.ts'
import { encodeRows } from '../../src/consul-json/encode.ts'

test('lists that are encoded at the same time hold a limited sum', async () => {
  const [row, rows] = [`"${'x'.repeat(4_093)}"`, Array.from({ length: 2_048 }, () => 0)]
  let [held, most] = [0, 0]
  const rowText = (): string => {
    most = Math.max(most, (held += row.length + 1))
    return row
  }
  const encode = async (): Promise<number> => {
    const { length } = (await encodeRows(rows, rowText)) as Buffer
    held -= length - 1
    return length
  }
  expect(new Set(await Promise.all(Array.from({ length: 20 }, encode)))).toEqual(new Set([8 * MiB + 1]))
  expect(most).toBeLessThan(80 * MiB)
})

test('beyond the limit, only a client with unread answers gets no other one', () => {
  const closings: (() => void)[] = []
  const from = (remoteAddress: string) => ({
    caller: { remoteAddress },
    onClose: (run: () => void) => void closings.push(run),
  })
  const [unread, body] = [new UnreadAnswers(15), Buffer.alloc(10)]
  const [first, second, third, other] = [from('a'), from('a'), from('a'), from('b')]
  expect([unread.hold(first, body), unread.hold(second, body)]).toEqual([undefined, undefined])
  expect(unread.hold(third, Buffer.alloc(10))).toMatchObject({ status: 429 })
  expect(unread.hold(other, Buffer.alloc(10))).toBeUndefined()
  for (const close of closings) close()
  expect([unread.hold(third, Buffer.alloc(7)), unread.hold(third, Buffer.alloc(8))]).toEqual([
    undefined,
    undefined,
  ])
})
