import { expect, test } from 'vitest'
import { jsonReply, textReply } from '../../../src/api/replies.ts'
import { createSession } from '../../../src/namespaces/agent/first-use.ts'
import { ManualClock } from '../../support/manual-clock.ts'
import { settle } from '../../support/settle.ts'
import { requestOf } from '../request.ts'

const [noNode, noCheck] = ['Missing node registration', "Missing check 'serfHealth' registration"]

test.each([
  ['adds the node', noNode, false, 200],
  ["waits for the check of the agent's own node", noCheck, true, 200],
  ['leaves an external node of that name alone', noCheck, false, 400],
])('a session %s', async (_, refusal, hasJoined, status) => {
  const clock = new ManualClock()
  let hasSynced = false
  const open = async () => ({ syncAll: async () => void (hasSynced = true) }) as never
  const reply = createSession(
    { open, hasJoined: () => hasJoined, nodeName: 'mysql', clock },
    async () => (hasSynced ? jsonReply({}) : textReply(500, `apply failed: ${refusal}`)),
    requestOf('PUT /ns/prod/v1/session/create'),
  )
  await settle()
  clock.advance(10)
  expect([(await reply).status, hasSynced]).toEqual([status, status === 200])
})

test("a session for another node does not add the agent's", async () => {
  const open = () => Promise.reject(new Error('the agent has joined'))
  const reply = await createSession(
    { open, hasJoined: () => false, nodeName: 'mysql', clock: new ManualClock() },
    async () => textReply(500, `apply failed: ${noNode}`),
    { ...requestOf('PUT /ns/prod/v1/session/create'), body: Buffer.from('{"Node": "other"}') },
  )
  expect(reply.status).toBe(500)
})
