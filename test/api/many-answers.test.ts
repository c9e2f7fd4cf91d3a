/** Many different large answers at once. */
import { once } from 'node:events'
import { get, createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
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

test('beyond the limit, only a client with unread answers gets no other one', async () => {
  const host = '127.0.88.3'
  const server = createServer().listen(0, host)
  onTestFinished(() => server.close().closeAllConnections())
  await once(server, 'listening')
  const from = async (localAddress: string): Promise<ServerResponse> => {
    const { port } = server.address() as AddressInfo
    get({ host, port, localAddress, agent: false }, (answer) => answer.resume()).on('error', () => {})
    return ((await once(server, 'request')) as [IncomingMessage, ServerResponse])[1]
  }
  const [unread, body] = [new UnreadAnswers(15), Buffer.alloc(10)]
  const [first, second, third] = [await from(host), await from(host), await from(host)]
  const other = await from('127.0.88.4')
  expect([unread.hold(first, body), unread.hold(second, body)]).toEqual([undefined, undefined])
  expect(unread.hold(third, Buffer.alloc(10))).toMatchObject({ status: 429 })
  expect(unread.hold(other, Buffer.alloc(10))).toBeUndefined()
  await once(first.end(), 'finish')
  await once(second.req.socket.destroy(), 'close')
  await once(other.end(), 'finish')
  expect([unread.hold(third, Buffer.alloc(7)), unread.hold(third, Buffer.alloc(8))]).toEqual([
    undefined,
    undefined,
  ])
})
