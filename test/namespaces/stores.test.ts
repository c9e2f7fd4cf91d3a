import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { namespacesMax } from '../../src/domain/namespace.ts'
import { encodeEnvelope } from '../../src/state/namespaces/envelope.ts'
import { readSections, sectionFrame } from '../../src/state/namespaces/sections.ts'
import { namespaceGone } from '../../src/state/namespaces/stores.ts'
import { entryOf } from '../../src/server/machine.ts'
import type { Command } from '../../src/state/index.ts'
import { namespacesTopic } from '../../src/state/topics.ts'
import { anyCommand } from '../state/any-command.ts'
import { aCoordinate, aNode, aService, aSession } from '../state/builders.ts'
import { allTables } from '../support/new-store.ts'
import { creation, Log, setKey } from './log.ts'

const names = ['default', 'dev', 'prod']
const node: Command = {
  type: 'register',
  node: aNode(),
  skipNodeUpdate: false,
  service: undefined,
  checks: [],
}

function filled() {
  const log = new Log('prod', 'dev')
  for (const name of names) log.write(name, setKey('a', name))
  return log
}

test('the layouts of envelopes and sections never change', () => {
  expect(encodeEnvelope('dev', 5).toString('hex')).toBe('5f401400000000000003646576')
  expect(sectionFrame('dev').toString('hex')).toBe('1000000003646576')
})

test('commands in one namespace change no answer or index in another, and wake nobody there', async () => {
  const property = fc.property(fc.array(anyCommand, { minLength: 20, maxLength: 40 }), (commands) => {
    const log = filled()
    const decoys = ['default', 'prod']
    for (const name of decoys) for (const command of commands.slice(0, 10)) log.write(name, command)
    const queries = decoys
      .map((name) => log.store(name))
      .flatMap((store) =>
        [store.kvList(''), store.nodesWithChecks(), store.sessions()].map((query) => ({ store, query })),
      )
    const look = () => queries.map(({ store, query }) => [store.hash(), query.run().index, query.run().value])
    const before = look()
    for (const { store, query } of queries) store.watch(query.topics, () => expect.unreachable())
    for (const command of commands) log.write('dev', command)
    expect(look()).toEqual(before)
  })
  await fc.assert(property, { seed: 1, numRuns: 20 })
})

test('a namespace sorts by the coordinates of default, also from a node that it lacks', () => {
  const log = new Log('dev')
  const { name } = aNode()
  log.write('default', node)
  log.write('default', { type: 'set-coordinates', coordinates: [{ node: name, coordinate: aCoordinate(1) }] })
  expect(log.store('dev').coordinateOf(name)).toEqual(aCoordinate(1))
})

test('the hash and the usage cover all stores', () => {
  const [log, other] = [filled(), filled()]
  expect(log.stores.hash()).toBe(other.stores.hash())
  log.write('dev', setKey('b', 'x'))
  other.write('prod', setKey('b', 'x'))
  expect(log.stores.hash()).not.toBe(other.stores.hash())
  log.write('dev', node)
  log.write('dev', { type: 'kv-delete', key: 'b', recurse: false, cas: undefined })
  for (const part of ['recordBytes', 'catalogBytes', 'historyBytes'] as const)
    expect(log.stores.usage()[part]).toBe(names.reduce((sum, name) => sum + log.store(name).usage()[part], 0))
})

test('a datacenter has at most 64 namespaces, whose histories share a bound', () => {
  const log = new Log('default', 'dev')
  const shares: number[] = []
  log.store('dev').watch([namespacesTopic], () => shares.push(log.store('dev').historyShare))
  for (let count = 1; count < namespacesMax; count++)
    expect(log.write('default', creation(`n${count}`))).toEqual({ done: true })
  expect(log.write('default', creation('more'))).toEqual({ refused: expect.stringContaining('at most 64') })
  expect(log.write('default', creation('dev'))).toEqual({ done: true })
  expect([...shares, log.store('dev').historyShare, log.store('default').historyShare]).toEqual([
    1,
    1 / 16,
    1,
  ])
})

describe('a deletion', () => {
  test.each<[string, Command]>([
    ['0 instances, 1 key and 0 sessions', setKey('a', '')],
    ['1 instance, 0 keys and 0 sessions', { ...node, service: aService() }],
    ['0 instances, 0 keys and 1 session', { type: 'create-session', session: aSession({ nodeChecks: [] }) }],
  ])('of %s needs force', (content, command) => {
    const log = new Log('dev')
    log.write('dev', node)
    log.write('dev', command)
    expect(log.delete('dev')).toEqual({ refused: expect.stringContaining(content) })
    expect(log.delete('dev', true)).toEqual({ done: true })
    expect(log.store('dev')).toBeUndefined()
  })

  test('ignores nodes, and deleted keys that are not swept yet', () => {
    const log = new Log('dev')
    log.write('dev', node)
    for (let count = 0; count < 5_000; count++) log.write('dev', setKey(`k/${count}`, ''))
    log.write('dev', { type: 'kv-delete', key: 'k/', recurse: true, cas: undefined })
    expect(log.delete('dev')).toEqual({ done: true })
  })

  test('wakes its readers, keeps a late entry out of a successor, and lowers no index', () => {
    const log = filled()
    const old = log.store('dev')
    const late = entryOf(setKey('a', 'late'), old)
    const events: string[] = []
    old.watch(old.kv('a').topics, () => events.push('reader'))
    log.stores.changes.add(() => events.push('list'))
    log.delete('dev', true)
    expect(events).toEqual(['list', 'reader'])
    expect(log.append(late)).toBe(namespaceGone)
    log.write('default', creation('dev'))
    const [store, created] = [log.store('dev'), log.position]
    expect(log.append(late)).toBe(namespaceGone)
    expect(log.value('dev', 'a')).toBeUndefined()
    for (const query of [
      store.kv('a'),
      store.kvList(''),
      store.kvEdits(),
      store.nodes(),
      store.instances('web'),
      store.sessions(),
    ])
      expect(query.run().index, query.key).toBe(created)
    expect(store.keyChanges('a', { recurse: false }).after(created - 1)).toBeUndefined()
  })
})

describe('a snapshot', () => {
  test.each([1, 7, 100_000])(
    'in pieces of %i bytes gives the same stores, which accept the same entries',
    (size) => {
      const [log, copy] = [filled(), new Log('dev', 'old')]
      const bytes = log.snapshot()
      copy.position = log.position - 1
      copy.restore(
        Array.from({ length: Math.ceil(bytes.length / size) }, (_, at) =>
          bytes.subarray(at * size, (at + 1) * size),
        ),
        'snapshot',
      )
      const entry = entryOf(setKey('b', ''), log.store('dev'))
      for (const each of [log, copy]) expect(each.append(entry)).toEqual({ done: true })
      expect([copy.snapshot(), copy.stores.hash()]).toEqual([log.snapshot(), log.stores.hash()])
    },
  )

  test('wakes readers only when all stores are swapped', () => {
    const log = new Log('dev', 'prod')
    const seen: unknown[] = []
    for (const name of names)
      log.store(name).watch(['nodes'], () => seen.push(names.map((each) => log.value(each, 'a'))))
    log.restore(log.adopt(filled().snapshot()))
    expect(seen).toEqual([names, names, names])
  })

  test('of a longer log keeps its indexes, and all namespaces count on from there', () => {
    const [source, log] = [filled(), new Log()]
    source.position = 999
    source.write('dev', setKey('a', 'newest'))
    log.restore(log.adopt(source.snapshot()))
    expect(log.store('dev').kv('a').run().index).toBe(1_000)
    log.write('default', creation('new'))
    const indexes = [...names, 'new'].map(
      (name) => (log.write(name, setKey('a', '')), log.store(name).kv('a').run().index),
    )
    expect(indexes).toEqual([1_003, 1_004, 1_005, 1_006])
  })

  test('removes a namespace only with force', () => {
    const [log, backup] = [filled(), new Log('dev').snapshot()]
    expect(() => log.adopt(backup)).toThrow('this snapshot lacks prod;')
    log.restore(log.adopt(backup, true))
    expect([...log.stores.others.keys()]).toEqual(['dev'])
  })

  test('brings back a namespace that was deleted while it was being read', () => {
    const log = filled()
    const restore = log.stores.restore('log')
    for (const chunk of log.adopt(log.snapshot())) restore.add(chunk)
    log.delete('dev', true)
    restore.finish(++log.position)
    expect([log.value('dev', 'a'), log.stores.others.get('dev')?.isDeleted]).toEqual(['dev', false])
  })

  const whole = filled().snapshot()
  const last = whole.indexOf(sectionFrame('prod'))
  const [start, section, content] = [whole.subarray(0, last), whole.subarray(last), whole.subarray(last + 9)]
  test.each([
    ['lacks the content of namespace "prod"', [start]],
    ['incomplete', [whole.subarray(0, -1)]],
    ['incomplete', [start.subarray(0, -17), section]],
    ['incomplete', [start, sectionFrame('prod')]],
    ['unexpected section "prod"', [whole, section]],
    ['unexpected section "beta"', [start, sectionFrame('beta'), content]],
    ['too long', [start, sectionFrame('x'.repeat(64)), content]],
    ['data after its end', [whole, section.subarray(0, 3)]],
  ])('with a damaged section restores nothing: %s', (reason, pieces) => {
    const log = new Log('dev', 'prod')
    const [before, bytes] = [log.snapshot(), Buffer.concat(pieces)]
    expect(() => log.adopt(bytes)).toThrow(reason)
    expect(() => log.restore([bytes])).toThrow(reason)
    const listing = readSections(allTables, () => {})
    expect(() => (listing.add(bytes), listing.end())).toThrow(reason)
    expect(log.snapshot()).toEqual(before)
  })
})

test('a snapshot is read from a buffer that is no slice of a larger one', () => {
  const log = new Log()
  log.position = 100
  log.restore([Buffer.from(new Uint8Array(filled().snapshot()).buffer)])
  expect(names.map((name) => log.value(name, 'a'))).toEqual(names)
})

test('the refusal of one namespace too many names it', () => {
  const log = new Log(...Array.from({ length: namespacesMax }, (_, at) => `n${at}`))
  expect(log.write('default', creation('extra'))).toEqual({ refused: expect.stringContaining('"extra"') })
})
