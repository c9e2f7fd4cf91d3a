/** Malformed and malicious packets. `PACKETS=1000000 npm test -- unit hostile` takes a minute. */
import { expect, test } from 'vitest'
import { seededRandom } from '../../src/base/random.ts'
import { decodeReply, encodeQuestion, typeNumbers, type TypeName } from '../support/dns-client.ts'
import { dnsWorld } from './dns-world.ts'

const packets = Number(process.env['PACKETS'] ?? 60_000)
const random = seededRandom(8600)
const below = (limit: number): number => random.below(limit)
const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T

function noise(length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length)
  for (let at = 0; at < length; at++) bytes[at] = below(256)
  return bytes
}

const types = Object.keys(typeNumbers) as TypeName[]
const names = [
  'web.service.consul',
  '_web._tcp.service.consul',
  'node-1.node.consul',
  '1.0.0.10.in-addr.arpa',
]

function question(): Buffer {
  const name = below(2) === 0 ? pick(names) : `x${below(1e9)}.${pick(names)}`
  const subnet = { address: '10.1.2.0', bits: 24 }
  return encodeQuestion(
    { name, type: pick(types), ednsBytes: pick([0, 512, 1_232, 4_096]), subnet },
    below(65_536),
  )
}

/** A header that announces one question, followed by the given bytes. */
function headed(...rest: readonly Buffer[]): Buffer {
  return Buffer.concat([Buffer.of(0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0), ...rest])
}

const kinds: readonly (() => Buffer)[] = [
  question,
  () => noise(below(100)),
  () => headed(noise(below(300))),
  function cutShort() {
    const whole = question()
    return whole.subarray(0, below(whole.length))
  },
  function changed() {
    const bytes = question()
    for (let left = 1 + below(4); left > 0; left--) bytes[below(bytes.length)] = below(256)
    return bytes
  },
  /** Pointers that refer to themselves, to each other, or past the end. */
  () => headed(Buffer.of(0xc0, 12 + below(6), 0xc0, 12 + below(6), 0xc0 | below(64), below(256), 0, 1, 0, 1)),
  () => headed(Buffer.alloc(4 * (1 + below(200)), Buffer.of(3, 97, 98, 99)), Buffer.of(0, 0, 1, 0, 1)),
  function promisingMore() {
    const bytes = question()
    bytes.writeUInt16BE(below(65_536), pick([4, 6, 8, 10]))
    return bytes
  },
  () => Buffer.concat([question(), noise(below(20) === 0 ? below(65_000) : below(200))]),
]

test('no packet causes an exception, a malformed reply, or one that is too long for its query', async () => {
  const { responder, register } = dnsWorld()
  for (let at = 1; at <= 40; at++)
    await register({ Node: `node-${at}`, Address: `10.0.0.${at}`, Service: { Service: 'web', Port: at } })
  const codes = new Set<number>()
  for (let sent = 0; sent < packets; sent++) {
    const packet = pick(kinds)()
    const wrong = (what: string): Error => new Error(`${what}: ${packet.toString('hex')}`)
    const now = responder.answer(packet, false)
    // Some names look like those of another datacenter, so it is asked.
    const reply = now === 'later' ? await responder.answerLater(packet, false) : now
    if (reply === undefined) continue
    const { code, edns = '0' } = decodeReply(reply)
    codes.add(code)
    // Refusals are no longer than the query. For names that do not exist, one record is added.
    const most = code === 0 ? Math.max(Number.parseInt(edns, 10), 512) : packet.length + (code === 3 ? 80 : 0)
    if (reply.length > most) throw wrong(`${reply.length} octets with code ${code}`)
  }
  expect(codes).toEqual(new Set([0, 1, 3, 4, 5]))
  expect(responder.cachedAnswers).toBeLessThan(30_000)
}, 600_000)

test('ten equal instances come first equally often', async () => {
  const world = dnsWorld()
  for (let at = 0; at < 10; at++)
    await world.register({ Node: `node-${at}`, Address: `10.0.0.${at}`, Service: { Service: 'web' } })
  const counts = Array.from({ length: 10 }, () => 0)
  for (let asked = 0; asked < 10_000; asked++) {
    const first = world.ask({ name: 'web.service.consul', type: 'A' }).answers[0]?.data ?? ''
    const instance = Number(first.split('.')[3])
    counts[instance] = (counts[instance] ?? 0) + 1
  }
  const deviation = counts.reduce((sum, count) => sum + (count - 1_000) ** 2 / 1_000, 0)
  // Chi-square with 9 degrees of freedom: exceeded by one seed in a thousand, and this seed is fixed.
  expect(deviation).toBeLessThan(27.9)
})
