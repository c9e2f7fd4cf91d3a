import { expect, test } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { dispatcher } from '../../src/api/dispatch.ts'
import { emptyReply } from '../../src/api/replies.ts'
import { bindRoutes, get } from '../../src/api/routing/route.ts'
import { defaultScope } from '../../src/api/routing/scope.ts'
import { routes } from '../support/routes.ts'
import { failure } from '../../src/base/failure.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { agentWorld } from '../support/agent-world.ts'
import { ask } from '../support/api-world.ts'

test.each([
  [new TypeError('a fault of ours'), 1],
  [failure('raft.no-leader'), 0],
])('a stream that breaks with %s is told in the log %i times', async (error, times) => {
  async function* broken(): AsyncGenerator<Buffer> {
    yield Buffer.from('begun')
    throw error
  }
  const told: string[] = []
  const log = { ...silentLogger, error: (sentence: string) => told.push(sentence) }
  const route = get('/v1/broken', () => ({ ...emptyReply, stream: broken() }))
  const answer = dispatcher(bindRoutes([route], undefined), { routes, log })
  const { stream } = await answer({ ...apiRequest('GET', '/v1/broken'), route, scope: defaultScope })
  const read = async (): Promise<void> => {
    for await (const chunk of stream ?? []) expect(String(chunk)).toBe('begun')
  }
  await expect(read()).rejects.toBe(error)
  expect(told).toHaveLength(times)
})

test.each([
  ['GET /v1/kv/%', 400, 'api.bad-request'],
  ['GET /v1/nonsense', 404, 'api.not-found'],
  ['POST /v1/kv/a', 405, 'api.wrong-method'],
  ['GET /v1/acl/tokens', 401, 'api.disabled'],
  ['GET /v1/kv/a?consistent&stale', 400, 'api.bad-request'],
  ['PUT /v1/session/renew/x', 404, 'api.not-found'],
  ['GET /v1/kv/absent', 404, undefined],
  ['GET /v1/status/leader', 200, undefined],
])('%s is answered with %i and the code %s', async (line, status, code) => {
  const reply = await ask(await agentWorld(), line)
  expect([reply.status, reply.headers['X-Proconsul-Error']]).toEqual([status, code])
})
