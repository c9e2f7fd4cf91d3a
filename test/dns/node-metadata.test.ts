/** The catalog accepts megabytes of metadata for a node. DNS must neither fail on it nor encode more than a message can hold. */
import { describe, expect, test } from 'vitest'
import { Lookup } from '../../src/dns/answer/lookup.ts'
import type { Answer } from '../../src/dns/answer/answer.ts'
import { typeNumbers, type DnsRecord, type TypeName } from '../support/dns-client.ts'
import { dnsWorld, usualConfig, type DnsWorld } from './dns-world.ts'

type Meta = Record<string, string>

const entries = (count: number, value: string): Meta =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]))

/** Each node has an instance of `web`, and one of `alias` whose address is the node's name. */
async function worldWith(meta: Meta, nodeCount = 1): Promise<DnsWorld> {
  const world = dnsWorld()
  for (let at = 0; at < nodeCount; at++) {
    const node = { Node: `n${at}`, Address: `10.0.0.${at + 1}`, NodeMeta: meta }
    await world.register({ ...node, Service: { Service: 'web', Port: 80 } })
    await world.register({ ...node, Service: { Service: 'alias', Address: `n${at}.node.consul` } })
  }
  return world
}

const textsIn = (records: readonly DnsRecord[]): string[] =>
  records
    .filter(({ type }) => type === 'TXT')
    .map(({ data }) => (JSON.parse(`[${data.replaceAll('" "', '","')}]`) as string[]).join(''))

const run = ' \t'.repeat(30_000)
const small = { rack: 'a' }
const fitting = (count: number, value: string): string[] =>
  Object.keys(entries(count, value)).map((key) => `${key}=${value}`)

describe.each<[string, Meta, string[]]>([
  ['a plain key', small, ['rack=a']],
  ['blanks around a key', { ' \ta b\t ': 'x' }, ['` `\ta b`\t` =x']],
  ['a key of blanks', { '  ': 'x' }, ['` ` =x']],
  ['quotes and equals signs', { '`a=': '`=' }, ['``a`==`=']],
  ['a long run of blanks in a key', { [`a${run}b`]: 'x' }, [`a${run}b=x`]],
  ['a huge key that is not sent', { [`RFC1035-${run}${run}`]: 'x' }, ['x']],
  ['a value that just fits', { k: 'v'.repeat(65_000) }, [`k=${'v'.repeat(65_000)}`]],
  ['more entries than fit', entries(4_096, 'v'.repeat(600)), fitting(105, 'v'.repeat(600))],
  ['a huge run of blanks in a key', { [`a${run.repeat(10)}b`]: 'x', ...small }, ['rack=a']],
  ['a key that is too long once it is escaped', { ...small, [run]: 'x' }, ['rack=a']],
  ['a huge value', { k: 'v'.repeat(70_000), ...small }, ['rack=a']],
  ['a value that is too long in bytes', { ...small, k: '€'.repeat(30_000) }, ['rack=a']],
  ['a value that is too long with its length bytes', { k: 'v'.repeat(65_400), ...small }, ['rack=a']],
  ['only a huge value', { k: 'v'.repeat(70_000) }, []],
])('%s', (_, meta, texts) => {
  test('TXT and ANY have the entries that fit', async () => {
    const world = await worldWith(meta)
    for (const type of ['TXT', 'ANY'] as const) {
      const { code, answers } = world.ask({ name: 'n0.node.consul', type, tcp: true })
      expect([code, textsIn(answers)]).toEqual([0, texts])
    }
  })

  test.each([false, true])('other lookups succeed, with TCP: %s', async (tcp) => {
    const world = await worldWith(meta)
    const first = (name: string, type: TypeName) => world.ask({ name, type, tcp }).answers[0]?.type
    expect(first('n0.node.consul', 'A')).toBe('A')
    expect(first('n0.node.consul', 'ANY')).toBe('A')
    expect(first('web.service.consul', 'SRV')).toBe('SRV')
    expect(first('alias.service.consul', 'SRV')).toBe('SRV')
    expect(first('alias.service.consul', 'A')).toBe('CNAME')
    expect(world.ask({ name: 'n0.node.consul', type: 'TXT', tcp }).code).toBe(0)
  })
})

test.each([
  { nodeCount: 6, textCount: 6 },
  { nodeCount: 7, textCount: 0 },
  { nodeCount: 20, textCount: 0 },
])('an SRV answer has the metadata of all $nodeCount nodes or of none', async ({ nodeCount, textCount }) => {
  const world = await worldWith({ k: 'v'.repeat(10_000) }, nodeCount)
  const { answers, additional } = world.ask({ name: 'web.service.consul', type: 'SRV', tcp: true })
  expect(answers).toHaveLength(nodeCount)
  expect(additional.filter(({ type }) => type === 'A')).toHaveLength(nodeCount)
  expect(textsIn(additional)).toHaveLength(textCount)
})

function bytesIn({ lead, rows, additional, oneOf }: Answer): number {
  const sizes = [
    ...[...lead, ...rows].map(({ bytes }) => bytes),
    ...additional.map(({ length }) => length),
    ...oneOf.map(bytesIn),
  ]
  return sizes.reduce((sum, bytes) => sum + bytes, 0)
}

describe.each<[string, Meta]>([
  ['very many keys', entries(4_096, 'v')],
  ['large values', entries(8, 'v'.repeat(30_000))],
])('40 nodes with %s', (_, meta) => {
  let made: Promise<DnsWorld> | undefined

  test.each<[string, TypeName, number]>([
    ['n0.node.consul', 'A', 128],
    ['n0.node.consul', 'TXT', 128],
    ['n0.node.consul', 'ANY', 128],
    ['web.service.consul', 'SRV', 128],
    ['alias.service.consul', 'SRV', 128],
    ['alias.service.consul', 'A', 4],
    ['alias.service.consul', 'TXT', 1_024 + 128],
    ['alias.service.consul', 'ANY', 1_024 + 128],
  ])('%s %s encodes at most %i KiB', async (name, type, kibMax) => {
    const { directory } = await (made ??= worldWith(meta, 40))
    const lookup = new Lookup(directory, usualConfig, 'dc1', [])
    const labels = name.split('.').map((label) => String.fromCharCode(label.length) + label)
    const { answer } = lookup.find(labels.join(''), typeNumbers[type])
    expect(answer?.code).toBe(0)
    expect(bytesIn(answer as Answer)).toBeLessThanOrEqual(kibMax * 1_024)
  })
})

test('each query has its own budget for the metadata behind aliases', async () => {
  const { directory } = await worldWith({ k: 'v'.repeat(60_000) })
  const lookup = new Lookup(directory, usualConfig, 'dc1', [])
  const bytesOfAnswer = () =>
    bytesIn(lookup.find('\x05alias\x07service\x06consul', typeNumbers.TXT).answer as Answer)
  for (let query = 0; query < 30; query++) expect(bytesOfAnswer()).toBeGreaterThan(60_000)
})
