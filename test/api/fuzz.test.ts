/** Requests that somebody means, and what is left of them when they are damaged on the way. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import { cases } from '../compat/case.ts'
import { registryWorld } from '../support/api-world.ts'

/** The agent's own endpoints and files have tests of their own; nobody lets time pass here for those who wait. */
const meant = cases.filter(
  ({ target, until }) => until === undefined && !/^\/v1\/(agent|snapshot)|[?&](index|wait)=/.test(target),
)

const damage = fc.oneof(
  fc.constantFrom(
    '',
    '"',
    '{',
    '}',
    '[',
    ']',
    ',',
    ':',
    '\\',
    '%',
    '%00',
    '%2F',
    '&',
    '=',
    '/',
    '.',
    '..',
    ' ',
  ),
  fc.constantFrom(
    'null',
    'true',
    '-1',
    '1e999',
    '0.5',
    '18446744073709551616',
    '{}',
    '[]',
    '""',
    '"x"',
    '__proto__',
  ),
  fc.string({ unit: 'binary', maxLength: 3 }),
)

interface Edit {
  readonly at: number
  readonly length: number
  readonly by: string
}

const edit = fc.record({ at: fc.nat(400), length: fc.nat(12), by: damage })

function damaged(text: string, edits: readonly Edit[]): string {
  return edits.reduce((left, { at, length, by }) => {
    const from = left.length === 0 ? 0 : at % left.length
    return left.slice(0, from) + by + left.slice(from + length)
  }, text)
}

test('every mutated request has a response, and none causes an internal error', async () => {
  expect(meant.length).toBeGreaterThan(400)
  const { api } = registryWorld()
  const statuses = new Set<number>()
  const request = fc.record({
    asked: fc.constantFrom(...meant),
    inTarget: fc.array(edit, { maxLength: 2 }),
    inBody: fc.array(edit, { maxLength: 3 }),
  })
  await fc.assert(
    fc.property(request, async ({ asked, inTarget, inBody }) => {
      const [path = '', query = ''] = damaged(asked.target.slice(4), inTarget).split('?')
      const reply = await api({
        method: asked.method,
        namespace: 'default',
        path: `/v1/${path.replace(/^\//, '')}`,
        query: query.replace(/index|wait/g, ''),
        headers: {},
        body: Buffer.from(damaged(asked.body.slice(0, 2_000), inBody)),
        cancellation: new Cancellation(),
      })
      expect(reply.body.toString()).not.toContain('internal error')
      statuses.add(reply.status)
    }),
    { numRuns: 5_000, seed: 428218905 },
  )
  expect([...statuses]).toEqual(expect.arrayContaining([200, 400, 404, 405, 409, 500]))
})
