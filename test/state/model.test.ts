import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  decodeCommand,
  encodeCommand,
  type StateStore,
  type Command,
  type CommandResult,
  type Query,
  type StateSizes,
  type TransactionOutcome,
} from '../../src/state/index.ts'
import type { CheckRecord } from '../../src/state/records.ts'
import { seededRandom } from '../../src/base/random.ts'
import { anyCommand, keys, queryIds, sessionIds, statuses } from './any-command.ts'
import { NaiveRegistry, type Outcome } from './naive-registry.ts'
import { newStore } from '../support/new-store.ts'
import { preparedQueries, preparedQueryFor } from '../../src/features/queries/table.ts'
import { isFull } from '../support/full.ts'

interface Question {
  readonly query: Query<unknown>
  /** The same answer according to the model. */
  readonly answer: () => unknown
  /** What the index depends on, if that is more than the answer shows. */
  readonly scope?: () => unknown
}

function allQuestions(store: StateStore, model: NaiveRegistry): Question[] {
  return [
    ...[...keys, 'never'].map((key) => ({
      query: store.kv(key),
      answer: () => model.keys.find((record) => record.key === key),
    })),
    ...['', 'a', 'a/', 'a/b', '\u{1f600}', 'never/'].flatMap((prefix) => {
      const list = (): readonly unknown[] => model.list(prefix)
      // An empty list depends on all keys.
      const scope = (): readonly unknown[] => (list().length > 0 ? list() : ['none', ...model.list('')])
      const names = (): readonly string[] => model.list(prefix).map(({ key }) => key)
      return [
        { query: store.kvList(prefix), answer: list, scope },
        { query: store.kvKeys(prefix, ''), answer: names, scope },
      ]
    }),
    { query: store.nodes(), answer: () => model.nodes() },
    { query: store.nodesWithServices(), answer: () => model.nodes().map(({ name }) => model.node(name)) },
    { query: store.coordinates(), answer: () => model.coordinates() },
    {
      query: store.services(),
      answer: () => new Map(servicesOf(model)),
      scope: () => model.nodes().flatMap(({ name }) => model.node(name)?.services ?? []),
    },
    ...['web', 'db', 'never'].flatMap((name) => [
      { query: store.instances(name), answer: () => model.instances(name) },
      {
        query: store.serviceChecks(name),
        answer() {
          const services = model.instances(name).map(({ service }) => service)
          const nodes = [...new Set(services.map(({ node }) => node))]
          const isTheirs = (check: CheckRecord): boolean =>
            services.some(({ node, id }) => node === check.node && id === check.serviceId)
          return nodes.flatMap((node) => model.checksOf(node).filter(isTheirs))
        },
      },
    ]),
    ...['one', 'two', 'never'].flatMap((name) => [
      { query: store.node(name), answer: () => model.node(name) },
      { query: store.nodeChecks(name), answer: () => model.checksOf(name) },
    ]),
    { query: store.sessions(), answer: () => model.sessionsWhere(() => true) },
    ...sessionIds.map((id) => ({
      query: store.session(id),
      answer: () => model.sessions.find((session) => session.id === id),
    })),
    ...['one', 'two', 'never'].map((name) => ({
      query: store.nodeSessions(name),
      answer: () => model.sessionsWhere(({ node }) => node.toLowerCase() === name),
    })),
    {
      query: store.lockDelays(),
      answer: () => model.delays.toSorted((a, b) => (a.key < b.key ? -1 : 1)),
    },
    { query: store.table(preparedQueries).all(), answer: () => model.preparedQueries },
    ...queryIds.map((id) => ({
      query: store.table(preparedQueries).get(id),
      answer: () => model.preparedQueries.find((query) => query.id === id),
    })),
    ...['', 'WEB', 'Web-xy', queryIds[0] ?? ''].map((name) => ({
      query: preparedQueryFor(store, name),
      answer: () => model.preparedQueryFor(name),
      scope: () => model.preparedQueries,
    })),
    ...([...statuses, 'any'] as const).map((status) => ({
      query: store.checksInState(status),
      answer: () =>
        model
          .nodes()
          .flatMap((node) => model.checksOf(node.name))
          .filter((check) => status === 'any' || check.status === status),
    })),
  ]
}

function servicesOf(model: NaiveRegistry): [string, string[]][] {
  const spelled = [...new Set(model.services.map((service) => service.name))].toSorted()
  return spelled.map((name) => {
    const tags = model.services.filter((service) => service.name === name).flatMap((service) => service.tags)
    return [name, [...new Set(tags)].toSorted()]
  })
}

/** Applies a log to a store and to the model, and compares answers and indexes after every entry. */
function replay(log: readonly Command[]): void {
  const store = newStore()
  const replica = newStore()
  const model = new NaiveRegistry()
  const clients = allQuestions(store, model).map(({ query, answer, scope = answer }) => ({
    query,
    answer,
    scope,
    last: { index: query.run().index, scope: scope() },
    woken: false,
  }))
  for (const [at, command] of log.entries()) {
    const index = at + 2
    const letGo = clients.map((client) => {
      client.woken = false
      const { topics, busyTopics = [] } = client.query
      return store.watch([...topics, ...busyTopics], () => (client.woken = true))
    })
    const hash = store.hash()
    const isRegistration = command.type === 'register' || command.type === 'register-as-sent'
    const isKnown = isRegistration && store.isRegistered(command)
    const result = store.apply(index, command)
    store.flush()
    if (isRegistration && 'done' in result) expect(isKnown).toBe(store.hash() === hash)
    expect(outcomeOf(result)).toEqual([model.apply(index, command), model.outcome])
    replica.apply(index, decodeCommand(encodeCommand(command, undefined, store.schema), store.schema))
    expect(replica.hash()).toBe(store.hash())
    expect(store.sizes()).toEqual(sizesOf(model))
    for (const client of clients) {
      const { query, last, woken } = client
      const now = { ...query.run(), scope: client.scope() }
      const changed = !isSame(now.scope, last.scope)
      expect(now.value, query.key).toEqual(client.answer())
      if (changed || !mayUndoItself(command)) expect(woken, `woken for ${query.key}`).toBe(changed)
      if (woken) expect(now.index, query.key).toBe(index)
      else if (command.type !== 'reap-tombstones') expect(now.index, query.key).toBe(last.index)
      expect(now.index, query.key).toBeGreaterThanOrEqual(last.index)
      expect(now.index, query.key).toBeLessThanOrEqual(index)
      client.last = now
    }
    for (const stop of letGo) stop()
  }
}

function sizesOf(model: NaiveRegistry): StateSizes {
  const services = new Set(model.services.map(({ name }) => name.toLowerCase()))
  return {
    nodes: model.nodes().length,
    services: services.size,
    instances: model.services.length,
    keys: model.keys.length,
  }
}

/** Other tests check the reasons of failures. */
function outcomeOf(result: CommandResult): [Outcome, TransactionOutcome | undefined] {
  if ('refused' in result) return ['refused', undefined]
  const { done, outcome } = result
  const errors = outcome && 'errors' in outcome && outcome.errors.map(({ at }) => ({ at, reason: 'failed' }))
  return [done ? 'done' : 'missed', errors ? { errors } : outcome]
}

/**
 * One client may be woken too often if a check follows its renamed service, and the same entry then gives it
 * to another service. A transaction may also undo its own changes.
 */
const mayUndoItself = (command: Command): boolean =>
  command.type === 'transaction' ||
  (command.type === 'register' && command.service !== undefined && command.checks.length > 0)

const isSame = (a: unknown, b: unknown): boolean => stringify(a) === stringify(b)
const stringify = (value: unknown): string => JSON.stringify(value, plain) ?? ''

function plain(_key: string, part: unknown): unknown {
  if (typeof part === 'bigint') return `${part}n`
  return part instanceof Map ? [...part] : part
}

test(
  'for every log: answers are right, an index moves exactly when what it stands for changes, only then is ' +
    'someone woken, nothing goes back, and replicas have equal hashes',
  async () => {
    // The seed is fixed, so that results are reproducible. After changing the rules, try others.
    const seed = Number(process.env['STATE_SEED'] ?? 1)
    await fc.assert(fc.property(fc.array(anyCommand, { maxLength: 40 }), replay), {
      seed,
      numRuns: isFull ? 60 : 20,
    })
  },
)

test('thousands of entries have the results of the model, and so have all queries in between', async () => {
  const seed = Number(process.env['STATE_SEED'] ?? 1)
  const random = seededRandom(seed)
  const commands = await fc.sample(anyCommand, { seed, numRuns: 4_000 })
  // Many short logs, because commands refer to small indexes.
  for (let log = 0; log < (isFull ? 2_500 : 750); log++) {
    const store = newStore()
    const model = new NaiveRegistry()
    const questions = allQuestions(store, model)
    const asked = new Map<Question, Sight>()
    for (let index = 2; index < 42; index++) {
      const command = commands[random.below(commands.length)] as Command
      const outcome = outcomeOf(store.apply(index, command))
      const expected = [model.apply(index, command), model.outcome]
      if (!isSame(outcome, expected)) expect(outcome, stringify(command)).toEqual(expected)
      if (random.below(4) > 0) continue
      const question = questions[random.below(questions.length)] as Question
      asked.set(question, look(question, asked.get(question)))
    }
  }
})

interface Sight {
  readonly index: number
  readonly scope: string
}

/** Compares an answer with the model, and its index with the previous one. */
function look({ query, answer, scope = answer }: Question, last: Sight | undefined): Sight {
  const { index, value } = query.run()
  if (!isSame(value, answer())) expect(value, query.key).toEqual(answer())
  const sight = { index, scope: stringify(scope()) }
  if (!last) return sight
  const isAsLate = last.scope === sight.scope ? index >= last.index : index > last.index
  if (!isAsLate) expect.fail(`${query.key}: index ${last.index}, then ${index}`)
  return sight
}

test('states that differ in a single value have different hashes', () => {
  const hashes = ['x', 'y', 'xx'].map((value) => {
    const store = newStore()
    store.apply(2, { type: 'kv-set', key: 'a', value: Buffer.from(value), flags: 0, cas: undefined })
    return store.hash()
  })
  expect(new Set(hashes).size).toBe(3)
})
