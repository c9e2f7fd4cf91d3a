import { expect, test } from 'vitest'
import {
  checkTransactions,
  type Call,
  type Entry,
  type Input,
  type Output,
  type Verb,
} from './transactions.ts'

type Step = [input: Input, result?: Output['result']]

/** One call after the other, a second apart. A step without a result got no answer. */
const inTurn = (steps: Step[]): Call[] =>
  steps.map(([input, result], at) => ({
    input,
    output: result === undefined ? undefined : { result, atMs: at * 1_000 },
    calledAt: 2 * at,
    returnedAt: result === undefined ? Infinity : 2 * at + 1,
  }))

const entry = (value: string, lockIndex = 0, session?: string): Entry => ({
  value,
  lockIndex,
  ...(session && { session }),
})
const get = (key: string): Verb => ({ verb: 'get', key })
const set = (key: string, value: string): Verb => ({ verb: 'set', key, value })
const cas = (value: string, from: string): Verb => ({ verb: 'cas', key: 'x', value, expected: entry(from) })
const lock = (session: string): Verb => ({ verb: 'lock', key: 'x', value: session, session })
const unlock = (session: string): Verb => ({ verb: 'unlock', key: 'x', value: 'free', session })
const done = (...verbs: Verb[]): Step => [verbs, []]
const refused = (...verbs: Verb[]): Step => [verbs, false]
const unanswered = (...verbs: Verb[]): Step => [verbs]
const reads = (x: Entry | null, y: Entry | null = null): Step => [
  [get('x'), get('y')],
  [x, y],
]
const destroyed = (
  destroy: string,
  delayEndsMs: number,
  behavior: 'release' | 'delete' = 'release',
): Step => [{ destroy, behavior, delayEndsMs }, []]

test.each<[string, Step[], Step, Step]>([
  [
    'a read has the last write',
    [done(set('x', 'a')), done(set('x', 'b'))],
    reads(entry('b')),
    reads(entry('a')),
  ],
  [
    'an outdated check-and-set fails',
    [done(set('x', 'a')), done(set('x', 'b'))],
    refused(cas('c', 'a')),
    done(cas('c', 'a')),
  ],
  ['a current check-and-set succeeds', [done(set('x', 'a'))], done(cas('b', 'a')), refused(cas('b', 'a'))],
  [
    'a failed transaction writes nothing',
    [refused(set('y', 'a'), cas('b', 'none'))],
    reads(null),
    reads(null, entry('a')),
  ],
  [
    'an unanswered transaction is atomic',
    [unanswered(set('x', 'a'), set('y', 'b'))],
    reads(entry('a'), entry('b')),
    reads(entry('a')),
  ],
  [
    'an unanswered write runs once',
    [unanswered(set('x', 'a')), reads(entry('a')), done(set('x', 'b'))],
    reads(entry('b')),
    reads(entry('a')),
  ],
  ['a lock has one holder', [done(lock('s'))], refused(lock('t')), done(lock('t'))],
  ['only the holder releases a lock', [done(lock('s'))], refused(unlock('t')), done(unlock('t'))],
  ['a release has no delay', [done(lock('s')), done(unlock('s'))], done(lock('t')), refused(lock('t'))],
  [
    'a lock delay keeps others out',
    [done(lock('s')), destroyed('s', 5_000)],
    refused(lock('t')),
    done(lock('t')),
  ],
  [
    'a delay may last longer, and the next holder raises the index',
    [done(lock('s')), destroyed('s', 1_500), refused(lock('t')), done(lock('t'))],
    reads(entry('t', 2, 't')),
    reads(entry('t', 1, 't')),
  ],
  ['a destroyed session gets no lock', [destroyed('s', 0)], refused(lock('s')), done(lock('s'))],
  [
    'a session may take its keys with it',
    [done(lock('s')), destroyed('s', 0, 'delete')],
    reads(null),
    reads(entry('s', 1)),
  ],
])('%s', (_, before, right, wrong) => {
  expect(checkTransactions(inTurn([...before, right])).is).toBe('linearizable')
  expect(checkTransactions(inTurn([...before, wrong])).is).toBe('broken')
})

test('calls that overlap may take effect in either order', () => {
  const calls = inTurn([refused(lock('s')), done(lock('t'))])
  expect(checkTransactions(calls).is).toBe('broken')
  expect(checkTransactions(calls.map((call) => ({ ...call, calledAt: 0 }))).is).toBe('linearizable')
})
