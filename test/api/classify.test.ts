import { expect, test } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { ask } from '../support/api-world.ts'
import { agentWorld } from '../support/agent-world.ts'
import { classify } from '../support/routes.ts'

test.each([
  ['GET /v1/kv/a', 'any-server', '/v1/kv/'],
  ['PUT /v1/kv/a', 'leader', '/v1/kv/'],
  ['GET /v1/agent/self', 'this-agent', '/v1/agent/self'],
  ['GET /v1/agent/connect/ca/roots', 'this-agent', '/v1/agent/connect/ca/roots'],
  ['GET /v1/event/list', 'this-agent', '/v1/event/list'],
  ['PUT /v1/event/fire/a', 'any-server', '/v1/event/fire/'],
  ['GET /v1/operator/autopilot/health', 'leader', '/v1/operator/autopilot/health'],
  // Without a route: a server may be newer and know it, but nobody knows more about an agent than itself.
  ['PUT /v1/event/list', 'this-agent', ''],
  ['GET /v1/agent/nonsense', 'this-agent', ''],
  ['PUT /v1/nonsense', 'any-server', ''],
])('%s is answered by %s', (line, answeredBy, pattern) => {
  const [method = '', target = ''] = line.split(' ')
  const { route } = classify(apiRequest(method, target))
  expect(route).toMatchObject({ answeredBy, pattern, isWrite: method === 'PUT' })
})

test('an agent without servers reports unknown agent endpoints itself', async () => {
  const api = await agentWorld()
  expect(await ask(api, 'GET /v1/agent/nonsense')).toMatchObject({ status: 404 })
  expect(await ask(api, 'POST /v1/event/list')).toMatchObject({
    status: 405,
    headers: { Allow: 'OPTIONS,GET' },
  })
})
