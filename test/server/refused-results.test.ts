import { expect, test } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { RefusedResults } from '../../src/server/refused-results.ts'
import { aCheck, aNode, Registry } from '../state/builders.ts'
import { ManualClock } from '../support/manual-clock.ts'

function world() {
  const [log, clock] = [new Registry(), new ManualClock()]
  const store = (status: 'passing' | 'critical'): void =>
    void log.register({ node: aNode({ name: 'old' }), checks: [aCheck({ id: 'alive', status })] })
  store('passing')
  const refused = new RefusedResults({ state: log.store }, clock)
  const send = (Check: unknown, status = 403) =>
    refused.noting(
      async () => ({ status, headers: {}, body: Buffer.alloc(0) }),
      () => true,
    )(apiRequest('PUT', '/v1/catalog/register', { Node: 'old', Check, Checks: null }))
  const after = (seconds: number): readonly string[] => {
    clock.advance(seconds * 1_000)
    return refused.nodes()
  }
  return { store, send, after }
}

const failing = { CheckID: 'alive', Status: 'critical' }

test('a refused result names its node after 30 s, until the catalog has it', async () => {
  const { store, send, after } = world()
  await send(failing)
  expect([after(29), after(1)]).toEqual([[], ['old']])
  store('critical')
  expect(after(0)).toEqual([])
})

test('it ends when the agent sends the status of the catalog, or nothing for five minutes', async () => {
  const { send, after } = world()
  await send(failing)
  await send({ ...failing, Status: 'passing' }, 200)
  expect(after(30)).toEqual([])
  await send(failing)
  expect([after(300), after(1)]).toEqual([['old'], []])
})

test('a refused registration leaves no old health behind', async () => {
  const { send, after } = world()
  for (const check of [null, { CheckID: 'new', Status: 'critical' }, { CheckID: 7, Status: [] }])
    await send(check)
  expect(after(30)).toEqual([])
})
