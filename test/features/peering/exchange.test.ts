/** How `establish` spends a token. */
import { expect, test } from 'vitest'
import type { Cancellation } from '../../../src/base/cancellation.ts'
import type { Lookup } from '../../../src/net/dial/lookup.ts'
import { pause } from '../../../src/base/pause.ts'
import type { Token } from '../../../src/features/peering/core/token.ts'
import type { Connect } from '../../../src/features/peering/link/connect.ts'
import { exchangeSecret } from '../../../src/features/peering/link/exchange.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { decode, encode, methods } from '../../../src/features/peering/protocol/messages.ts'
import { PeerError, type CallStatus } from '../../../src/features/peering/protocol/peer-error.ts'
import { Leader, type FarEnd } from './world.ts'

/** A text is the secret in the reply. Addresses without an answer have a closed port. */
type Answer = string | CallStatus | typeof silent | typeof unreachable

const silent = Symbol('accepts the call, and never replies')
const unreachable = Symbol('fails after 5 s')

const route = { serverName: 'far.name', roots: ['root'] }
const token = { ...route, manualAddresses: [], peerId: 'far-id', secret: 'the-token', datacenter: 'far' }

const lookup: Lookup = async (host) => (host === 'all' ? ['10.9.0.1', '10.9.0.2'] : ['10.9.0.9'])

async function exchange(
  addresses: string[],
  answerAt: (address: string, atMs: number) => Answer | undefined,
  { connectMs = 0, ...fields }: Partial<Token> & { readonly connectMs?: number } = {},
) {
  const leader = new Leader()
  const { clock } = leader
  const beganMs = 60_000
  clock.advance(beganMs)
  const tried: string[] = []
  const ends: FarEnd[] = []
  const lives: Cancellation[] = []
  const connect: Connect = async (target, { address, life }) => {
    expect(target).toEqual({ ...route, method: methods.exchange })
    tried.push(address)
    lives.push(life)
    const answer = answerAt(address, clock.nowMs() - beganMs)
    if (answer === unreachable) await pause(clock, 5_000, life)
    else if (connectMs > 0) await pause(clock, connectMs, life)
    if (answer === undefined || answer === unreachable) throw new PeerError('closed-port', 'cannot connect')
    const { call, far } = leader.newCall()
    ends.push(far)
    if (typeof answer === 'string') far.channel.send(encode('SecretReply', { streamSecret: answer }))
    if (typeof answer === 'object') far.sentStatus = answer
    if (answer !== silent) far.channel.call.stream.end()
    return new Channel(call)
  }
  let outcome: unknown
  void exchangeSecret({ ...token, addresses, ...fields }, clock, { connect, lookup }).then(
    (secret) => (outcome = secret),
    (error: unknown) => (outcome = error),
  )
  await leader.pass(0)
  await clock.advanceUntil(() => outcome !== undefined)
  expect(lives.filter(({ cancelled }) => !cancelled)).toEqual([])
  return { outcome, tried, ends, seconds: Math.floor((clock.nowMs() - beganMs) / 1_000) }
}

test('the first server that replies gives the secret, and each call is closed', async () => {
  const answers: Record<string, Answer> = { 'b:1': { code: 9, text: '' }, 'c:1': 'new', 'd:1': 'other' }
  const { outcome, tried, ends } = await exchange(['a:1', 'b:1', 'c:1', 'd:1'], (address) => answers[address])
  expect([outcome, tried, ends.map(({ status }) => status?.code)]).toEqual([
    'new',
    ['a:1', 'b:1', 'c:1'],
    [0, 0],
  ])
  const request = decode('SecretRequest', await ends[1]!.channel.receive(4_096))
  expect(request).toEqual({ peerId: 'far-id', tokenSecret: 'the-token' })
})

test('a name whose first server is a follower is tried at each of its addresses', async () => {
  const { outcome, tried } = await exchange(['all:1'], (address) =>
    address === '10.9.0.2:1' ? 'new' : { code: 9, text: '' },
  )
  expect([outcome, tried]).toEqual(['new', ['all:1', '10.9.0.1:1', '10.9.0.2:1']])
})

test('manual addresses replace the others', async () => {
  expect((await exchange(['a:1'], () => 'new', { manualAddresses: ['m:1'] })).tried).toEqual(['m:1'])
})

test('a refusal is final, and hides the secret that it quotes', async () => {
  const { outcome, tried } = await exchange(['a:1', 'b:1'], () => ({ code: 7, text: 'not the-token' }))
  const message = expect.stringContaining('the peer refuses the token at a:1: the peer says: not (hidden);')
  expect([outcome, tried]).toMatchObject([{ code: 'access.refused', message }, ['a:1']])
})

test('the secret of the token is hidden although the refusal is cut inside it', async () => {
  const { outcome } = await exchange(['a:1'], () => ({ code: 7, text: `${'x'.repeat(192)}the-token` }))
  expect(outcome).toMatchObject({ message: expect.stringContaining('x(hidden);') })
})

test('it waits out an election at the peer', async () => {
  const { outcome, tried } = await exchange(['a:1'], (_, atMs) =>
    atMs > 3_000 ? 'new' : { code: 9, text: '' },
  )
  expect([outcome, tried.length < 20]).toEqual(['new', true])
})

test.each<[string, Answer | undefined, string, number]>([
  ['a closed port', undefined, 'the port is closed', 5],
  ['NAT', unreachable, '-server-external-addresses', 5],
  ['silence', silent, 'no reply within 10 s', 12],
  ['an empty secret', '', 'no usable secret', 5],
  ['a long secret', 'x'.repeat(257), 'no usable secret', 5],
  ['a reply above 4 KiB', 'x'.repeat(5_000), 'may have 4 KiB', 5],
])('%s fails it with the cause', async (_, answer, cause, secondsMin) => {
  const { outcome, seconds } = await exchange(['a:1'], () => answer)
  expect(outcome).toMatchObject({ code: 'api.failed', message: expect.stringContaining(cause) })
  expect([secondsMin, secondsMin + 1]).toContain(seconds)
})

const numbered = (length: number): string[] => Array.from({ length }, (_, at) => `a:${at + 1}`)

test('it reaches a WAN address behind seven silent ones', async () => {
  const { outcome, seconds } = await exchange([...numbered(7), 'wan:1'], (address) =>
    address === 'wan:1' ? 'new' : unreachable,
  )
  expect([outcome, seconds]).toEqual(['new', 3])
})

test('an address that takes 4.9 s to connect gets the token once', async () => {
  const { outcome, ends } = await exchange(['a:1', 'b:1'], () => 'new', { connectMs: 4_900 })
  const requests = await Promise.allSettled(ends.map(({ channel }) => channel.receive(4_096)))
  expect([outcome, requests.filter(({ status }) => status === 'fulfilled').length]).toEqual(['new', 1])
})

test('it starts no attempt after 30 s', async () => {
  expect((await exchange(numbered(20), () => silent)).tried).toHaveLength(4)
})
