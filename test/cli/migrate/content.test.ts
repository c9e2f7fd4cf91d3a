import { expect, test } from 'vitest'
import { Content } from '../../../src/cli/migrate/content.ts'
import { readSnapshot, type Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService, aSession } from '../../state/builders.ts'
import { allTables, newStore } from '../../support/new-store.ts'

const serfHealth = aCheck({ id: 'serfHealth' })
const set = (key: string, value: string): Command => ({
  type: 'kv-set',
  key,
  value: Buffer.from(value),
  flags: 0,
  cas: undefined,
})
const register = (name: string, service: string, checks = [serfHealth], meta = {}): Command => ({
  type: 'register',
  node: aNode({ name, meta }),
  skipNodeUpdate: false,
  service: aService({ id: service, name: service }),
  checks,
})

/** The content of a cluster that got these writes, whose log began at `from`. */
function contentAfter(commands: readonly Command[], from = 1): Content {
  const state = newStore()
  for (const [at, command] of commands.entries()) state.apply(from + at, command)
  const content = new Content(allTables, 0)
  const reader = readSnapshot(allTables, (record) => content.add(record))
  for (const chunk of state.snapshot()) reader.add(chunk)
  reader.end()
  return content.end()
}

const writes = [set('a', '1'), register('host', 'web'), register('outside', 'db', [])]
const original = contentAfter(writes)

test('equal records are equal with other indexes too', () => {
  const copy = contentAfter(writes, 1_000)
  expect(original.equals(copy)).toBe(true)
  expect(original.missingIn(copy)).toEqual([])
  expect(original.counts).toEqual([
    ['key', 1],
    ['service', 2],
    ['external node', 1],
  ])
})

test('what a copy lacks or has differently is named', () => {
  const copy = contentAfter([set('a', '2'), register('outside', 'db', [])])
  expect(original.missingIn(copy)).toEqual(['key a', 'service web on host'])
})

test('only what people and programs write belongs to a cluster, and not what its agents do', () => {
  const agents = [register('new-1', 'consul'), register('new-1', 'node-exporter')]
  expect(original.addedTo(contentAfter([...writes, ...agents]))).toEqual([])
  expect(original.addedTo(contentAfter(agents))).toEqual([])
  // The leader adds `serfHealth` a moment later.
  const justWritten = register('new-2', 'node-exporter', [], { 'consul-network-segment': '' })
  expect(original.addedTo(contentAfter([...writes, justWritten]))).toEqual([])
  const session: Command = { type: 'create-session', session: aSession({ node: 'outside' }) }
  const others = [set('b', '1'), set('a', '2'), session, register('printer', 'ipp', [])]
  expect(original.addedTo(contentAfter([...writes, ...others]))).toEqual([
    'key a',
    'key b',
    'external node printer',
  ])
})
