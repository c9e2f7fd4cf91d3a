/** Framing, statuses, and the limits on what a peer sends. */
import { duplexPair } from 'node:stream'
import { expect, test } from 'vitest'
import { Inbox } from '../../../src/features/peering/core/inbox.ts'
import { decodeToken, encodeToken, type Token } from '../../../src/features/peering/core/token.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { instancesIn } from '../../../src/features/peering/protocol/messages.ts'
import {
  causes,
  errorOf,
  leaderHintIn,
  PeerError,
  statusOf,
} from '../../../src/features/peering/protocol/peer-error.ts'
import { identityFor } from './identity.ts'

function receiving(...chunks: number[][]): Channel {
  const [near, far] = duplexPair()
  void (async () => {
    for (const chunk of chunks)
      await new Promise((resolve) => far.write(Buffer.from(chunk), () => setImmediate(resolve)))
    far.end()
  })()
  return new Channel({ stream: near, status: () => undefined, close() {} })
}

test('messages may be split and joined anywhere, and may be empty', async () => {
  const channel = receiving([0, 0], [0, 0, 2, 7], [8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 9])
  const messages = [await channel.receive(2), await channel.receive(2), await channel.receive(2)]
  expect(messages.map((each) => [...each])).toEqual([[7, 8], [], [9]])
})

test.each([
  ['compressed', [1, 0, 0, 0, 1, 7], 'protocol'],
  ['too long', [0, 0, 0, 0, 3], 'limit'],
  ['cut off', [0, 0, 0, 0, 2, 7], 'ended'],
])('a message that is %s fails', async (_, bytes, kind) => {
  await expect(receiving(bytes).receive(2)).rejects.toMatchObject({ kind })
})

test('only a refusal, a limit and a broken message end a call with another status than 9', () => {
  const codes = causes.map((kind) => [kind, statusOf(new PeerError(kind, '')).code] as const)
  expect(Object.fromEntries(codes.filter(([, code]) => code !== 9))).toEqual({
    denied: 7,
    limit: 8,
    protocol: 12,
  })
})

test.each([
  ['unknown-peering', [3, 5, 10]],
  ['denied', [7]],
  ['limit', [8]],
  ['not-leader', [9]],
  ['protocol', [12]],
  ['ended', [0, 2, 14]],
])('%s is the cause for the statuses %j', (kind, codes) => {
  for (const code of codes)
    expect(errorOf({ code, text: '' })).toMatchObject({ kind, message: `the peer says: status ${code}` })
})

test("a peer's text is cut and made printable, and only status 9 can name a leader", () => {
  expect(errorOf({ code: 2, text: `\n${'x'.repeat(300)}` }).message).toMatch(/^the peer says: \\\w+?x{199}$/)
  expect(leaderHintIn(errorOf({ code: 2, text: 'no, which is at a:1' }))).toBeUndefined()
})

test('unknown fields of a service are skipped, but a group is refused', () => {
  expect([...instancesIn(Buffer.of(0x10, 1, 0x0a, 1, 7))]).toEqual([undefined, Buffer.of(7)])
  expect(() => [...instancesIn(Buffer.of(0x13, 0x14))]).toThrow('it has a group')
})

test('the inbox counts only the newest message of each service, and none of a withdrawn one', () => {
  const inbox = new Inbox()
  const message = Buffer.alloc(7 * 2 ** 20)
  for (const name of ['a', 'b', 'c', 'd', 'e']) {
    inbox.takeList([name])
    for (let count = 0; count < 2; count++) inbox.takeService(name, message)
  }
  inbox.takeList(['a', 'e'])
  expect([inbox.firstMissing(), inbox.messageOf('b')?.length]).toEqual(['a', 0])
})

test('the inbox ignores long names, and limits the list, empty messages and the names that wait', () => {
  const inbox = new Inbox()
  const names = (count: number, prefix: string) => Array.from({ length: count }, (_, at) => `${prefix}${at}`)
  inbox.takeList(['x'.repeat(1_025)])
  expect(inbox.listed?.size).toBe(0)
  expect(() => inbox.takeList(names(1_100, 'x'.repeat(1_000)))).toThrow('exceed 1 MiB')
  expect(() => names(70_000, '').forEach((name) => inbox.takeService(name, Buffer.alloc(0)))).toThrow(
    'exceed 32 MiB',
  )
  const other = new Inbox()
  expect(() => names(15, '').forEach((round) => other.takeList(names(9_000, `${round}-`)))).toThrow(
    'change faster',
  )
})

const token: Token = {
  roots: [identityFor('far.name').certificate],
  manualAddresses: [],
  addresses: ['a:1'],
  serverName: 'far.name',
  peerId: 'id',
  secret: 'secret',
  datacenter: 'far',
}

test.each<[Partial<Token>, string]>([
  [{ peerId: '' }, 'no PeerID'],
  [{ secret: '' }, 'no secret'],
  [{ secret: 'x'.repeat(257) }, 'longer than 256'],
  [{ datacenter: 'x'.repeat(70_000) }, 'longer than 65536'],
  [{ roots: Array.from({ length: 17 }, () => token.roots[0]!) }, 'not a certificate'],
  [{ manualAddresses: ['host'] }, 'HOST:PORT'],
  [{ manualAddresses: ['m:1'], addresses: ['a b:1'] }, 'HOST:PORT'],
])('the token of case %# is invalid', (fields, fault) => {
  expect(decodeToken(encodeToken(token))).toEqual(token)
  expect(() => decodeToken(encodeToken({ ...token, ...fields }))).toThrow(fault)
})
