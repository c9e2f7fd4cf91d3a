/** Which rows of an answer a message contains, and in which order. */
import { beforeEach, describe, expect, test } from 'vitest'
import type { DnsConfig } from '../../../src/config/dns.ts'
import { seededRandom } from '../../../src/base/random.ts'
import { addressesIn, dnsWorld, type DnsWorld } from '../dns-world.ts'
import { isFull } from '../../support/full.ts'

const instances = 50

async function fill(world: DnsWorld): Promise<DnsWorld> {
  for (let at = 1; at <= instances; at++) {
    await world.register({
      Node: `node-${at}`,
      Address: `10.0.0.${at}`,
      NodeMeta: { rack: 'a' },
      Service: { ID: 'web', Service: 'web', Port: at },
    })
  }
  return world
}

const filled = (config: Partial<DnsConfig> = {}): Promise<DnsWorld> => fill(dnsWorld(config))

let world: DnsWorld
beforeEach(async () => {
  world = await filled()
})

const web = { name: 'web.service.consul', type: 'A' } as const
const srv = { ...web, type: 'SRV' } as const

describe('the rows of a shortened answer', () => {
  test('are selected with equal probability', () => {
    const counts = new Map<string, number>()
    const draws = 5_000
    for (let draw = 0; draw < draws; draw++) {
      for (const address of addressesIn(world.ask(web))) counts.set(address, (counts.get(address) ?? 0) + 1)
    }
    const expected = (draws * 3) / instances
    const counted = Array.from({ length: instances }, (_, at) => counts.get(`10.0.0.${at + 1}`) ?? 0)
    const deviation = counted.reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0)
    // The random numbers are seeded, so the result is fixed. 85 is exceeded by one seed in a thousand.
    expect(deviation).toBeLessThan(85)
  })

  test('are limited by udp_answer_limit, but complete over TCP', async () => {
    expect(world.ask(web).answers).toHaveLength(3)
    expect(new Set(addressesIn(world.ask({ ...web, tcp: true }))).size).toBe(instances)
    expect((await filled({ udpAnswerLimit: 7 })).ask(web).answers).toHaveLength(7)
  })
})

test('a complete answer starts with any row, and continues with any other', () => {
  const whole = { ...srv, ednsBytes: 4_096 }
  const firsts = new Map<string, Set<string>>()
  for (let draw = 0; draw < 5_000; draw++) {
    const { answers, additional } = world.ask(whole)
    const ports = answers.map(({ data }) => data.split(' ')[2] as string)
    expect(new Set(ports).size).toBe(instances)
    // The address of each target follows in the same order, under its name.
    expect(additional.map(({ type, data }) => `${type} ${data}`)).toEqual(
      ports.flatMap((port) => [`A 10.0.0.${port}`, 'TXT "rack=a"']),
    )
    const [first = '', second = ''] = ports
    firsts.set(first, (firsts.get(first) ?? new Set()).add(second))
  }
  expect(firsts.size).toBe(instances)
  for (const seconds of firsts.values()) expect(seconds.size).toBeGreaterThan(instances / 2)
})

describe('message sizes', () => {
  test.each([false, true])(
    'a message contains what its header says, whatever its size limit (names uncompressed: %s)',
    async (disableCompression) => {
      const { register, ask } = await filled({ disableCompression })
      const random = seededRandom(4)
      for (let at = 1; at <= 900; at++) {
        const Service = { ID: `big-${at}`, Service: 'big', Port: at, Address: at % 3 === 0 ? 'fd00::1' : '' }
        await register({ Node: `host-${at % 700}`, Address: `10.1.${at % 7}.${at % 250}`, Service })
      }
      const big = { name: 'big.service.consul', type: 'SRV' } as const
      for (let time = 0; time < (isFull ? 200 : 40); time++) {
        const ednsBytes = 512 + random.below(65_000)
        const tcp = time % 10 === 0
        const { bytes, answers, additional } = ask({ ...big, ednsBytes, tcp })
        expect(bytes.length).toBeLessThanOrEqual(tcp ? 65_535 : ednsBytes)
        const targets = new Set(answers.map(({ data }) => data.split(' ')[3]))
        expect(additional.filter(({ name, type }) => type !== 'TXT' && !targets.has(name))).toEqual([])
      }
    },
  )

  test('a record that is too long is requested again over TCP', async () => {
    await world.register({ Node: 'long', Address: '10.0.0.1', NodeMeta: { a: 'x'.repeat(500) } })
    const question = { name: 'long.node.consul', type: 'TXT' } as const
    const { bytes, flags, answers } = world.ask(question)
    expect([flags, answers]).toEqual(['qr aa tc rd', []])
    expect(bytes.length).toBeLessThanOrEqual(512)
    expect(world.ask({ ...question, tcp: true }).answers).toHaveLength(1)
  })

  test.each([512, 700, 1_232, 4_096])(
    'a resolver that accepts %i bytes gets no more, and as many rows as fit',
    (ednsBytes) => {
      for (const question of [web, srv]) {
        const { bytes, answers } = world.ask({ ...question, ednsBytes })
        expect(bytes.length).toBeLessThanOrEqual(ednsBytes)
        const rowBytes = question === srv ? 59 : 16
        const isWhole = answers.length === instances || (ednsBytes === 512 && answers.length === 3)
        expect(isWhole || bytes.length + rowBytes > ednsBytes).toBe(true)
      }
    },
  )

  test('a shortened message has the truncated flag only if configured', async () => {
    expect(world.ask(web).flags).toBe('qr aa rd')
    const truncating = await filled({ enableTruncate: true })
    expect(truncating.ask(web).flags).toBe('qr aa tc rd')
    expect(truncating.ask({ ...web, tcp: true }).flags).toBe('qr aa rd')
  })

  test('without compression every name is written in full, and size limits still apply', async () => {
    const plain = await filled({ disableCompression: true })
    const { bytes, answers, additional } = plain.ask({ ...srv, ednsBytes: 1_232 })
    expect(bytes.length).toBeLessThanOrEqual(1_232)
    expect(answers.length).toBeGreaterThan(5)
    expect(additional).toHaveLength(answers.length)
    expect(bytes.toString('latin1').split('\x03web\x07service\x06consul\0')).toHaveLength(answers.length + 2)
  })
})

test('the address of each target is added once, however many rows refer to it', async () => {
  for (const port of [1, 2, 3]) {
    await world.register({
      Node: 'many',
      Address: '10.9.9.9',
      Service: { ID: `db-${port}`, Service: 'db', Port: port },
    })
  }
  const { answers, additional } = world.ask({ ...srv, name: 'db.service.consul' })
  expect(answers).toHaveLength(3)
  expect(additional).toEqual([{ name: 'many.node.dc1.consul.', type: 'A', ttl: 0, data: '10.9.9.9' }])
})

test('names beyond the reach of compression pointers are written in full', async () => {
  const meta = Object.fromEntries(Array.from({ length: 20 }, (_, at) => [`key-${at}`, 'x'.repeat(100)]))
  for (let at = 1; at <= instances; at++) {
    await world.register({ Node: `node-${at}`, Address: `10.0.0.${at}`, NodeMeta: meta })
  }
  const { bytes, answers, additional } = world.ask({ ...srv, tcp: true })
  expect(bytes.length).toBeLessThanOrEqual(65_535)
  expect(answers.length).toBeGreaterThan(20)
  expect(new Set(additional.map(({ name }) => name)).size).toBe(answers.length)
})

test.each([
  ['with', false],
  ['without', true],
])('the question is repeated unchanged, %s compression', async (_with, disableCompression) => {
  const name = 'wEb.SeRvIcE.cOnSuL'
  const { question, answers, edns } = (await filled({ disableCompression })).ask({
    ...web,
    name,
    ednsBytes: 1_232,
    subnet: { address: '10.1.2.0', bits: 24 },
  })
  expect(question).toBe(`${name}. 1 1`)
  expect(new Set(answers.map((record) => record.name))).toEqual(new Set([`${name}.`]))
  expect(edns).toBe('1232 0008000700011800' + '0a0102')
})
