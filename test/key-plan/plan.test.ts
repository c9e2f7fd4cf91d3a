/** What the commands' tests do not reach: sizes of batches, steps, expiry, and verdicts over minutes. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { maskedOutput } from '../../src/domain/protected-status.ts'
import { apply, type KeyRequest } from '../../src/key-plan/apply.ts'
import { batches, fitsNoTransaction, operationsOf } from '../../src/key-plan/batches.ts'
import { bytesOf, finish } from '../../src/key-plan/content.ts'
import { invert, plan, type Edit } from '../../src/key-plan/plan.ts'
import { search } from '../../src/key-plan/search.ts'
import { isHealthy, observe, verdict, watch } from '../../src/key-plan/verdict.ts'

test('every transaction is within the limits of servers, also as a trial', async () => {
  const property = fc.property(
    fc.integer({ min: 100, max: 260 }),
    fc.nat(8_000),
    fc.nat(600),
    (count, bytes, length) => {
      const content = { value: new Uint8Array(bytes), flags: String(2n ** 64n - 1n) }
      const edits = Array.from({ length: count }, (_, at): Edit => ({
        key: `${'名"'.repeat(length)}${at}`,
        before: content,
        after: at % 5 ? content : undefined,
        index: 2 ** 52,
      }))
      const all = batches(edits)
      expect([new Set(all.flat()).size, edits.some(fitsNoTransaction)]).toEqual([count, false])
      for (const operations of all.flatMap((batch) => [
        operationsOf(batch, false),
        operationsOf(batch, all.length > 1),
      ])) {
        expect(operations.length).toBeLessThanOrEqual(128)
        expect(Buffer.byteLength(`[${operations.map(({ json }) => json).join()}]`)).toBeLessThanOrEqual(
          524_288,
        )
      }
    },
  )
  await fc.assert(property, { seed: 1, numRuns: 15 })
})

test('planning and searching can pause after each key', () => {
  const keys = Array.from({ length: 50 }, (_, at) => ({ name: `${at}`, key: `${at}`, value: bytesOf('a') }))
  expect([...plan(keys, [], { prefix: '' })].length).toBeGreaterThanOrEqual(50)
  expect([...search(keys, 'a')]).toHaveLength(50)
})

test('an import can keep an expiry, which needs a request of its own', async () => {
  const { edits } = finish(
    plan([{ name: 'a', value: bytesOf('1'), expire: '1h' }], [], { prefix: 'p/', copiesExpiry: true }),
  )
  const sent: KeyRequest[] = []
  const { failure } = await apply(batches(edits), async (request) => {
    sent.push(request)
    return { status: 200, text: 'true' }
  })
  expect(failure).toBeUndefined()
  expect(sent[0]).toMatchObject({ path: '/v1/kv/p/a', query: { cas: 0, expire: '1h' } })
})

/** One reading each second: the number of healthy instances, or `?`. */
test.each([
  ['steady health', '3'.repeat(400), 'passed', 300],
  ["a failure after Spring's slowest delivery", '3'.repeat(165) + '2'.repeat(99), 'failed', 180],
  ['a crash loop', '33332'.repeat(99), 'failed', 75],
  ['a short dip at the end', `${'3'.repeat(295)}${'2'.repeat(10)}333`, 'passed', 306],
  ['a lasting dip at the end', '3'.repeat(299) + '0'.repeat(99), 'failed', 314],
  ['an election', `3?????${'3'.repeat(400)}`, 'passed', 305],
  ['an outage during a dip', `32${'?'.repeat(99)}`, 'unreadable', 18],
])('the verdict on %s', (_, readings, kind, seconds) => {
  let shop = watch('shop', 3, 3)
  const kinds = readings.split('').map((reading) => {
    shop = observe(shop, reading === '?' ? undefined : Number(reading), 1_000)
    return verdict([shop], { durationMs: 300_000, graceMs: 15_000 }).kind
  })
  const at = kinds.findIndex((each) => each !== 'watching')
  expect([kinds[at], at + 1]).toEqual([kind, seconds])
})

test('time in which the command was suspended verifies nothing', () => {
  expect(
    verdict([observe(watch('shop', 1, 1), 1, 600_000)], { durationMs: 300_000, graceMs: 15_000 }).kind,
  ).toBe('watching')
})

test('protection does not make an instance healthy', () => {
  const Checks = [{ Status: 'passing', Output: maskedOutput('critical', '') }]
  expect([isHealthy({ Checks, Protected: true }), isHealthy({ Checks })]).toEqual([false, true])
})

test('the watch ends only when all its services are well', () => {
  const kindWith = (healthy: number | undefined) => {
    const all = [1, healthy].map((count) => observe(observe(watch('a', 1, 1), 1, 1_000), count, 1_000))
    return verdict(all, { durationMs: 1_000, graceMs: 15_000 }).kind
  }
  expect([0, undefined, 1].map(kindWith)).toEqual(['watching', 'watching', 'passed'])
})

test.each([
  ['refused', { status: 500, text: 'No cluster leader' }],
  ['conflict', { status: 409, text: '{"Errors": [{"OpIndex": 0, "What": "failed index check"}]}' }],
])('a failed trial run has written nothing, and counts as %s', async (kind, reply) => {
  const edit: Edit = { key: 'a', before: undefined, after: { value: bytesOf('1'), flags: '0' }, index: 0 }
  expect(await apply([[edit], [{ ...edit, key: 'b' }]], async () => reply)).toMatchObject({
    applied: [],
    failure: { kind },
  })
})

test('an undo leads from the new value to the old one', () => {
  const [old, fresh] = ['old', 'new'].map((text) => ({ value: bytesOf(text), flags: '0' }))
  expect(invert([{ key: 'a', before: old, after: fresh, index: 3 }], 7)).toEqual([
    { key: 'a', before: fresh, after: old, index: 7 },
  ])
})
