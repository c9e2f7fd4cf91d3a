/** What a client agent does with a write whose server is lost. */
import { expect, test } from 'vitest'
import { LinkLost } from '../../../src/agent/link/index.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { apiRequest, replyOf, type ApiReply } from '../../../src/ports/request.ts'
import type { Commit, Stamp } from '../../../src/ports/stamp.ts'
import { clientAgent, done } from './client-agent.ts'

const commits = [1, 2].map((position) => ({ cluster: 'ours', position }))

/** Earlier reads have brought these commits. The first attempt is lost, and all others end as `later`. */
async function lostWrite(known: readonly (Commit | undefined)[], later: ApiReply | LinkLost) {
  const stamps: (Stamp | undefined)[] = []
  let commit: Commit | undefined
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2'],
    async ask(address, { method, stamp }) {
      if (method === 'GET') return { ...done, commit }
      if (stamps.push(stamp) === 1) throw new LinkLost(address, { unsent: false })
      if (later instanceof LinkLost) throw later
      return later
    },
  })
  for (commit of known) await handle(apiRequest('GET', '/v1/kv/a'))
  let hasEnded = false
  const reply = handle(apiRequest('PUT', '/v1/kv/a')).finally(() => (hasEnded = true))
  await clock.advanceUntil(() => hasEnded, 1_000)
  return { reply: await reply, stamps }
}

test('a write is stamped with the latest commit, and retried with the same stamp', async () => {
  const { reply, stamps } = await lostWrite(commits, { ...done, hasReceipt: true })
  expect(reply.status).toBe(200)
  expect(stamps).toEqual(
    [false, true].map((isRetry) => ({ ...commits[1], id: stamps[0]?.id, isRetry, withdrawn: [] })),
  )
})

test.each([
  ['is denied', { ...done, status: 403 }],
  ['has an expired stamp', { ...replyOf(failure('raft.stamp-refused')), commit: commits[1] }],
  ['finds no leader', replyOf(failure('raft.no-leader'))],
  ['reaches no server', new LinkLost('s2:8300', { unsent: true })],
])('the outcome is unknown if the retry %s', async (_, later) => {
  const { reply, stamps } = await lostWrite(commits, later)
  expect(codeOf(reply)).toBe('raft.outcome-unknown')
  expect(new Set(stamps.map((stamp) => stamp?.id)).size).toBe(1)
})

test('the first write of an agent fetches a position, and then has a stamp like any other', async () => {
  const stamps: (Stamp | undefined)[] = []
  const { handle } = clientAgent({
    servers: ['s1'],
    async ask(_, { stamp }) {
      stamps.push(stamp)
      return { ...(stamp?.cluster ? done : replyOf(failure('raft.stamp-refused'))), commit: commits[0] }
    },
  })
  expect((await handle(apiRequest('PUT', '/v1/kv/a'))).status).toBe(200)
  expect(stamps.map((stamp) => stamp?.cluster)).toEqual(['', 'ours'])
})
