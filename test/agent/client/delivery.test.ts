/** What a caller gets, and when, for each sequence of incidents that one request meets. */
import { expect, test } from 'vitest'
import { LinkLost } from '../../../src/agent/link/index.ts'
import { codeOf } from '../../../src/base/error-code.ts'
import { failure } from '../../../src/base/failure.ts'
import { waitMsOf } from '../../../src/ports/blocking-query.ts'
import { apiRequest, replyOf } from '../../../src/ports/request.ts'
import { clientAgent, done } from './client-agent.ts'

const query = '/v1/kv/a?index=7&wait=10m'
const read = '/v1/kv/a'
const status = '/v1/status/leader?stale'

const losses = {
  stops: { unsent: true, reached: true },
  breaks: { unsent: false },
  unreachable: { unsent: true },
}

/** `incidents`: how each attempt ends, and after how many seconds. Any further attempt succeeds at once. */
async function deliver(target: string, incidents: string, others: 'lead' | 'leaderless' | 'silent') {
  const script = incidents.split(', ').map((incident) => incident.split(' '))
  const endsAtMs = new Set<number>()
  const { handle, clock } = clientAgent({
    servers: ['s1', 's2', 's3'],
    async ask(address, request) {
      if (request.path === '/v1/status/leader' && request.query === '') {
        if (others === 'silent') await new Promise<void>((resolve) => request.cancellation.onCancel(resolve))
        return { ...done, body: Buffer.from(others === 'lead' ? '"s1:8300"' : '""') }
      }
      if (target === query) endsAtMs.add(clock.nowMs() + (waitMsOf(request) as number))
      const [how, seconds] = script.shift() ?? []
      if (!how) return done
      clock.advance(1_000 * Number(seconds))
      if (how === 'refuses') return replyOf(failure('raft.no-leader'))
      throw new LinkLost(address, losses[how as keyof typeof losses])
    },
  })
  let result = ''
  void handle(apiRequest('GET', target)).then((reply) => {
    result = `${codeOf(reply) ?? 'ok'} after ${Math.floor(clock.nowMs() / 1_000)} s`
  })
  await clock.advanceUntil(() => result !== '', 50)
  return { result, endsAtMs: [...endsAtMs] }
}

test.each([
  [query, 'refuses 60', 'lead', 'ok after 60 s'],
  [query, 'refuses 60, stops 60', 'lead', 'ok after 120 s'],
  [query, 'refuses 8, stops 2', 'lead', 'ok after 10 s'],
  [query, 'refuses 8, breaks 60, refuses 1, refuses 1', 'lead', 'ok after 70 s'],
  [query, 'refuses 60, refuses 60, refuses 60, refuses 60', 'lead', 'ok after 240 s'],
  [query, 'refuses 60, refuses 0, refuses 0, refuses 0', 'lead', 'ok after 60 s'],
  [read, 'refuses 7', 'lead', 'ok after 7 s'],
  // An old refusal is never the answer.
  [read, 'refuses 7, unreachable 0, unreachable 0', 'lead', 'agent.no-servers after 7 s'],
  // Servers that name a leader, but cannot reach it.
  [query, 'refuses 7, refuses 7, refuses 7', 'lead', 'raft.no-leader after 14 s'],
  [query, 'refuses 60, refuses 7, refuses 7', 'lead', 'raft.no-leader after 67 s'],
  [`${read}?index=7&wait=10s`, 'refuses 15, refuses 15, refuses 15', 'lead', 'raft.no-leader after 30 s'],
  // A lock holder that is cut off waits for one round of probes at most.
  [query, 'refuses 60', 'leaderless', 'raft.no-leader after 60 s'],
  [query, 'refuses 60', 'silent', 'raft.no-leader after 63 s'],
  [query, 'refuses 5, unreachable 3', 'silent', 'agent.no-servers after 8 s'],
  [query, 'breaks 60, unreachable 3, unreachable 3, unreachable 3', 'silent', 'agent.no-servers after 69 s'],
  [status, 'stops 0', 'lead', 'ok after 0 s'],
  [status, 'breaks 1, unreachable 0', 'lead', 'ok after 1 s'],
  [status, 'unreachable 0, unreachable 0, unreachable 0', 'lead', 'agent.no-servers after 0 s'],
  [status, 'unreachable 3', 'lead', 'agent.no-servers after 3 s'],
  [status, 'breaks 11, unreachable 3', 'silent', 'agent.no-servers after 11 s'],
  [status, 'refuses 0', 'lead', 'raft.no-leader after 0 s'],
] as const)('%s meets "%s" while the others are %j: %s', async (target, incidents, others, expected) => {
  expect((await deliver(target, incidents, others)).result).toBe(expected)
})

test.each(['stops 8', 'breaks 8', 'refuses 8', 'unreachable 3', 'refuses 60, stops 60'])(
  'a blocking query that meets "%s" keeps its deadline',
  async (incidents) => {
    expect((await deliver(query, incidents, 'lead')).endsAtMs).toEqual([600_000])
  },
)

test.each([
  ['/v1/catalog/override', 'api.not-found', 'api.not-found'],
  ['/v1/health/silence', 'api.bad-request', 'api.bad-request'],
  ['/v1/catalog/override', 'raft.stamp-refused', 'raft.outcome-unknown'],
  ['/v1/catalog/override', 'link.busy', 'link.busy'],
  ['/v1/kv/a', 'api.bad-request', 'raft.outcome-unknown'],
] as const)('PUT %s loses its server, and its retry meets %s: %s', async (path, rejection, expected) => {
  const { handle } = clientAgent({
    servers: ['s1', 's2'],
    async ask(address, { stamp }) {
      if (!stamp) return { ...done, commit: { cluster: 'c', position: 1 } }
      if (!stamp.isRetry) throw new LinkLost(address, losses.breaks)
      return replyOf(
        rejection === 'raft.stamp-refused' ? failure(rejection) : failure(rejection, { reason: 'no' }),
      )
    },
  })
  await handle(apiRequest('GET', read))
  expect(codeOf(await handle(apiRequest('PUT', path)))).toBe(expected)
})
