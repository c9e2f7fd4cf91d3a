import { expect, test } from 'vitest'
import { hadNoEffect, replyOf } from '../../src/ports/request.ts'
import { failure } from '../../src/base/failure.ts'

test('whether a request can be sent again depends on the code, not on the text', () => {
  const refused = replyOf(failure('raft.no-leader'))
  expect(refused.headers).toMatchObject({ 'X-Proconsul-Error': 'raft.no-leader' })
  expect(hadNoEffect({ ...refused, body: Buffer.from('in other words') })).toBe(true)
  const unknown = replyOf(failure('raft.outcome-unknown'))
  expect(hadNoEffect({ ...unknown, body: refused.body })).toBe(false)
})
