import { expect, test } from 'vitest'
import { Answers, type Question } from '../../../src/api/reading/answers.ts'
import { joined } from '../../../src/api/reading/narrowing.ts'
import { visibleKeysBelow, visibleToAll } from '../../../src/api/reading/visibility.ts'
import { tokens } from '../../support/access-control.ts'

/** A question whose answer has a size and an index that the test sets. */
function question(key: string, bytes = 1_000): Question<number> & { index: number; encoded: number } {
  const made = {
    index: 1,
    encoded: 0,
    form: '',
    visible: visibleToAll,
    query: { key, topics: [], run: () => ({ index: made.index, value: bytes }) },
    encode(size: number) {
      made.encoded++
      return Buffer.alloc(size)
    },
  }
  return made
}

test('an answer is encoded once for each index, and its readers share the bytes', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const asked = question('a')
  const { body } = await answers.get(asked)
  expect((await answers.get(asked)).body).toBe(body)
  asked.index = 2
  expect((await answers.get(asked)).body).not.toBe(body)
  expect(asked.encoded).toBe(2)
  expect(answers.counters).toEqual({ hits: 1, encoded: 2, evicted: 0, bytes: 1_001 })
})

test('an answer from two queries is computed once for all that wait for it', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const [a, b] = [question('a'), question('b')]
  let joins = 0
  const query = joined('sum', [a.query, b.query], ([one, other]) => {
    joins++
    return one + other
  })
  const asked = { query, form: '', visible: visibleToAll, encode: (size: number) => Buffer.alloc(size) }
  for (let reader = 0; reader < 3; reader++) {
    expect(query.run().index).toBe(1)
    expect((await answers.get(asked)).body).toHaveLength(2_000)
  }
  expect(joins).toBe(1)
  b.index = 2
  expect((await answers.get(asked)).index).toBe(2)
  expect(joins).toBe(2)
})

test('callers who may see everything get what was checked, even if more is added meanwhile', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const names = ['shown']
  const join = (): readonly string[] => [...names]
  const query = joined('', [question('a').query, question('b').query], join)
  const visible = {
    isOpenTo: () => false,
    async partFor(checked: readonly string[]) {
      names.push('secret')
      return checked
    },
  }
  const encode = (shown: readonly string[]): Buffer => Buffer.from(shown.join())
  const { authorizer } = await tokens({ some: '' }).access.callers.of('some')
  const { body } = await answers.get({ query, form: '', visible, encode }, authorizer)
  expect((body as Buffer).toString()).toBe('shown')
})

test('a long answer is encoded once, also for requests during the encoding', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const asked = question('a')
  const encoding = Promise.withResolvers<Buffer>()
  const long = { ...asked, encode: () => encoding.promise }
  const both = Promise.all([answers.get(long), answers.get(long)])
  encoding.resolve(Buffer.alloc(1_000))
  const [first, second] = await both
  expect(first.body).toBe(second.body)
  expect((await answers.get(long)).body).toBe(first.body)
  expect(answers.counters).toEqual({ hits: 1, encoded: 1, evicted: 0, bytes: 1_001 })
})

test('a list with pages is never created at once, not even for callers who may see a part of it', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const atOnce = {
    index: 1,
    get value(): readonly string[] {
      throw new Error('created at once')
    },
  }
  const asked: Question<readonly string[]> = {
    query: { key: 'a', topics: [], run: () => atOnce },
    form: '',
    visible: visibleKeysBelow(''),
    encode: (keys) => Buffer.from(JSON.stringify(keys)),
    long: { pages: () => [['a'], ['b', 'c']], rowText: JSON.stringify },
  }
  const { authorizer } = await tokens({ some: 'key "a" { policy = "read" }' }).access.callers.of('some')
  const { body, isPartial } = await answers.get(asked, authorizer)
  expect([(body as Buffer).toString(), isPartial]).toEqual(['["a"]', true])
})

test('two forms of one question are two answers', async () => {
  const answers = new Answers({ bytesMax: 10_000 }, { restores: 0 })
  const asked = question('a')
  const { body } = await answers.get(asked)
  expect((await answers.get({ ...asked, form: 'passing' })).body).not.toBe(body)
  expect((await answers.get(asked)).body).toBe(body)
})

test('the cache stays within its limit, and keeps what is in use', async () => {
  const answers = new Answers({ bytesMax: 5_000 }, { restores: 0 })
  const popular = question('popular')
  await answers.get(popular)
  for (let at = 0; at < 100; at++) {
    await answers.get(question(`once-${at}`))
    await answers.get(popular)
    expect(answers.counters.bytes).toBeLessThanOrEqual(5_000)
  }
  expect(popular.encoded).toBe(1)
  expect(answers.counters.evicted).toBeGreaterThan(90)
})

test('an answer larger than all the memory is given and not kept', async () => {
  const answers = new Answers({ bytesMax: 5_000 }, { restores: 0 })
  expect((await answers.get(question('huge', 6_000))).body).toHaveLength(6_000)
  expect(answers.counters.bytes).toBe(0)
})

test('after a snapshot was restored nothing of before is given out, at whatever index', async () => {
  const state = { restores: 0 }
  const answers = new Answers({ bytesMax: 10_000 }, state)
  const asked = question('a')
  const encoding = Promise.withResolvers<Buffer>()
  const long = { ...question('b'), encode: () => encoding.promise }
  const { body } = await answers.get(asked)
  const before = answers.get(long)
  state.restores = 1
  expect((await answers.get(asked)).body).not.toBe(body)
  encoding.resolve(Buffer.alloc(2_000))
  expect((await before).body).toHaveLength(2_000)
  expect(answers.counters.bytes).toBe(1_001)
})

test('an answer keeps no more memory than is counted, however its bytes were made', async () => {
  const answers = new Answers({ bytesMax: 1_000_000 }, { restores: 0 })
  const blocks = new Set<ArrayBufferLike>()
  for (let at = 0; at < 100; at++) {
    const encode = (): Buffer => Buffer.from('x'.repeat(600))
    const body = (await answers.get({ ...question(`key-${at}`), encode })).body as Buffer
    expect(body.toString()).toHaveLength(600)
    blocks.add(body.buffer)
    // What others put into the pool in between.
    for (let others = 0; others < 100; others++) Buffer.from('x'.repeat(600))
  }
  const alive = [...blocks].reduce((sum, { byteLength }) => sum + byteLength, 0)
  expect(alive).toBeLessThanOrEqual(answers.counters.bytes)
})
