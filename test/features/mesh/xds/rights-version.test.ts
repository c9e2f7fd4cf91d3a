import { expect, test } from 'vitest'
import { denied } from '../../../../src/access/authorizers.ts'
import { jsonReply } from '../../../../src/api/replies.ts'
import { rightsVersion, versionWaitMsMax } from '../../../../src/features/mesh/xds/rights-version.ts'
import type { ApiReply } from '../../../../src/ports/request.ts'
import { ManualClock } from '../../../support/manual-clock.ts'

function versionWith(reply: () => Promise<ApiReply>, { id = 'cached', clock = new ManualClock() } = {}) {
  const callers = { of: () => ({ accessorId: 'token', authorizer: { ...denied, id } }) }
  return rightsVersion('secret', { api: reply, callers, clock })
}

const rightsAt = (ModifyIndex: number) => async () => jsonReply({ ModifyIndex, Policies: [] })

test('the version changes with the answer of the server, and with what the agent remembers', async () => {
  const first = await versionWith(rightsAt(1))
  expect(first).toBeTypeOf('string')
  expect(await versionWith(rightsAt(1))).toBe(first)
  expect(await versionWith(rightsAt(2))).not.toBe(first)
  expect(await versionWith(rightsAt(1), { id: 'newer' })).not.toBe(first)
})

test.each([
  ['refuses the token', async () => ({ ...(await rightsAt(1)()), status: 403 })],
  ['cannot be reached', () => Promise.reject(new Error('no server'))],
])('there is no version if the server %s', async (_, reply) => {
  expect(await versionWith(reply)).toBeUndefined()
})

test('a server that hangs holds up a stream for a second at most', async () => {
  const clock = new ManualClock()
  const version = versionWith(() => new Promise(() => {}), { clock })
  clock.advance(versionWaitMsMax)
  expect(await version).toBeUndefined()
})
