/** What is long and wrong is refused like what is short and wrong. Each of these once took minutes, or ended the agent. */
import { expect, test } from 'vitest'
import { Cancellation } from '../../src/base/cancellation.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

/** Half as long as a URL may be. */
const repeated = (text: string): string => text.repeat(500_000 / text.length)

test.each([
  ['a time without a unit', 'GET /v1/kv/a?wait=', '1', 400, 'Invalid wait time'],
  ['a query without names', 'GET /v1/kv/a?', '&', 404, ''],
  [
    'a filter full of mistakes',
    'GET /v1/catalog/nodes?filter=',
    '"\\q"+in+a+or+',
    500,
    'rule "string": invalid syntax',
  ],
])('%s is answered, however long', async (_, line, text, status, sentence) => {
  const reply = await ask(registryWorld().api, line + repeated(text))
  expect(reply).toMatchObject({ status, text: expect.stringContaining(sentence) })
})

test('a body that breaks off in a long text is answered', async () => {
  const body = `{"Name":"${repeated('\\"')}`
  const { status, text } = await ask(registryWorld().api, 'PUT /v1/session/create', { body })
  expect([status, text]).toEqual([400, 'Request decode failed: unexpected EOF'])
})

test.each(['session/create', 'catalog/register', 'txn'])(
  'lists in lists without an end are refused by %s, before and after somebody is found to answer',
  async (path) => {
    const body = Buffer.from(`{"Node":${'['.repeat(100_000)}${']'.repeat(100_000)}}`)
    const lists = path === 'txn' ? Buffer.from(`[${body}]`) : body
    const request = {
      method: 'PUT',
      namespace: 'default',
      path: `/v1/${path}`,
      query: '',
      headers: {},
      cancellation: new Cancellation(),
    }
    expect(isForLeader({ ...request, body: lists })).toBe(path !== 'txn')
    const { status, text } = await ask(registryWorld().api, `PUT /v1/${path}`, { body: lists })
    expect([status, text]).toEqual([
      400,
      expect.stringMatching(/: exceeded max depth: .* more than 128 levels/),
    ])
  },
)
