import { expect, test } from 'vitest'
import { jsonReply } from '../../src/api/replies.ts'
import { openPort, splitNamespacePrefix } from '../../src/domain/namespace.ts'
import { selectNamespace } from '../../src/namespaces/api/select.ts'
import { apiRequest, type ApiRequest } from '../../src/ports/request.ts'
import { classify } from '../support/routes.ts'

async function select(agentDefault: string, line: string, body = '', header?: string) {
  const [method = '', target = ''] = line.split(' ')
  const { named, path } = splitNamespacePrefix(target)
  let passed: ApiRequest | undefined
  const next = async (request: ApiRequest) => ((passed = request), jsonReply(true))
  const handler = selectNamespace(
    {
      rule: openPort(agentDefault),
      onRefusal: () => expect.unreachable(),
      handle: (_, request) => next(request),
      mayExist: async (name) => name === 'dev',
    },
    next,
  )
  const headers = header === undefined ? {} : { 'x-consul-namespace': header }
  const reply = await handler(
    classify({ ...apiRequest(method, path), namedNamespace: named, headers, body: Buffer.from(body) }),
  )
  return {
    reply,
    passed,
    outcome: passed ? passed.namespace : reply.headers['X-Proconsul-Error'],
  }
}

const [conflict, unsupported, invalid] = ['namespace.conflict', 'namespace.unsupported', 'api.bad-request']
const dev = '{"Namespace":"dev"}'

test.each<[expected: string, line: string, body?: string, header?: string]>([
  ['agentDefault', 'GET /v1/kv/a'],
  ['agentDefault', 'GET /v1/kv/a?ns=&dns=dev', '', ''],
  ['agentDefault', 'PUT /v1/kv/a', dev],
  ['agentDefault', 'PUT /v1/agent/service/register', `{"Namespace":"","Meta":${dev}}`],
  ['agentDefault', 'PUT /v1/catalog/register', '{"Namespace":"dev"'],
  ['dev', 'GET /ns/dev/v1/kv/a'],
  ['dev', 'GET /v1/kv/a?raw&%6Es=d%65v'],
  ['dev', 'GET /v1/kv/a', '', 'dev'],
  ['dev', 'GET /v1/newer-route?ns=dev'],
  ['dev', 'PUT /ns/dev/v1/session/create?ns=dev', dev, 'dev'],
  ['dev', 'PUT /v1/agent/service/register', '{"checks":[{"namespace" : "dev"}]}'],
  ['dev', 'PUT /v1/agent/check/register', dev],
  ['dev', 'PUT /v1/catalog/register', `{"Service":${dev}}`],
  ['dev', 'PUT /v1/catalog/deregister', dev],
  ['dev', 'PUT /v1/catalog/override', dev],
  ['dev', 'POST /v1/query', `{"Service":${dev}}`],
  ['dev', 'PUT /v1/txn', `[{"KV":${dev}},{"Check":{"Check":${dev}}}]`],
  ['default', 'GET /ns/default/v1/kv/a'],
  ['default', 'PUT /v1/session/create', '{"Namespace":"default"}'],
  ['default', 'PUT /v1/event/fire/a?ns=default'],
  ['default', 'GET /ns/dev/v1/status/leader?ns=*'],
  ['default', 'POST /v1/acl/login?ns=dev'],
  ['default', 'PUT /v1/acl/policy'],
  ['default', 'PUT /v1/acl/policy?ns=default'],
  ['default', 'PUT /v1/agent/maintenance?ns=stray'],
  [conflict, 'GET /ns/dev/v1/kv/a?ns=default'],
  [conflict, 'GET /v1/kv/a?ns=dev&ns=prod'],
  [conflict, 'PUT /v1/catalog/register', `{"Service":${dev}}`, 'prod'],
  [conflict, 'PUT /v1/session/create?ns=prod', `{"ServiceChecks":[${dev}]}`],
  [conflict, 'POST /v1/query?ns=prod', `{"Service":{"Failover":{"Targets":[${dev}]}}}`],
  [conflict, 'PUT /v1/txn', `[{"KV":${dev}},{"KV":{"Namespace":"prod"}}]`],
  [conflict, 'PUT /v1/txn', `[{"KV":${dev}},{"KV":{"Verb":"delete-tree"}}]`],
  [conflict, 'PUT /v1/session/create', `{"ServiceChecks":[${dev}]}`],
  [conflict, 'POST /v1/query', `{"Service":{"Failover":{"Targets":[${dev}]}}}`],
  [invalid, 'GET /v1/kv/a?ns=*'],
  [invalid, 'GET /v1/kv/a?ns=Dev'],
  [invalid, 'GET /ns/../v1/kv/a'],
  [unsupported, 'GET /v1/event/list?ns=dev'],
  [unsupported, 'PUT /v1/config?ns=dev'],
  [unsupported, 'PUT /v1/acl/policy?ns=stray'],
  [unsupported, 'PUT /ns/dev/v1/agent/maintenance'],
])('%s: %s %s', async (expected, ...request) => {
  for (const agentDefault of ['default', 'beta']) {
    const { outcome, reply } = await select(agentDefault, ...request)
    expect(outcome).toBe(expected === 'agentDefault' ? agentDefault : expected)
    if (reply.status === 200)
      expect(reply.headers['X-Proconsul-Namespace']).toBe(outcome === 'default' ? undefined : outcome)
  }
})

test('the choices are removed, and everything else stays', async () => {
  const operation = (more: string) => `[{"KV":{"Flags":18446744073709551615${more}}}]`
  const { passed } = await select(
    'default',
    'PUT /v1/txn?z=%20+&ns=dev&stale',
    operation(',"Namespace":"dev"'),
    'dev',
  )
  expect([passed?.query, passed?.headers, passed?.body.toString()]).toEqual([
    'z=%20+&stale',
    {},
    operation(''),
  ])
})

test.each(['dev', 'default'])('the prefix /ns/%s is removed, so that nobody decides again', async (name) => {
  const { passed } = await select('beta', `GET /ns/${name}/v1/kv/a`)
  expect([passed?.namespace, passed?.namedNamespace]).toEqual([name, undefined])
})

test('a conflict names both places', async () => {
  const { reply } = await select('default', 'PUT /ns/prod/v1/catalog/register', `{"Service":${dev}}`)
  expect(reply.body.toString()).toContain('"prod" in the path and "dev" in the field Service.Namespace')
})

test.each([
  ['GET /v1/event/list?ns=dev', /^\/v1\/event\/list exists only in the namespace default/],
  ['PUT /v1/acl/policy?ns=dev', /^PUT \/v1\/acl\/policy affects all .* namespace block/],
  ['PUT /v1/agent/maintenance?ns=dev', /^PUT \/v1\/agent\/maintenance affects all .* if you mean that/],
])('the refusal of %s names the route and the remedy', async (line, text) => {
  expect((await select('default', line)).reply.body.toString()).toMatch(text)
})
