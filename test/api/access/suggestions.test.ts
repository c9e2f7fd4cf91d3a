/** A suggested policy covers what a token asked for, and not only what existed then. */
import { expect, test } from 'vitest'
import { readPolicy } from '../../../src/access/read-policy.ts'
import { suggestPolicy } from '../../../src/access/suggest.ts'
import { Usage } from '../../../src/access/usage.ts'
import { Cancellation } from '../../../src/base/cancellation.ts'
import type { Caller } from '../../../src/ports/access.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'

const instancesOfDb = ['node_prefix ""', 'service "db"']

test.each<[line: string, heads: readonly string[], body?: object]>([
  ['GET /v1/kv/cfg/?recurse', ['key_prefix "cfg/"']],
  ['GET /v1/kv/empty/?keys', ['key_prefix "empty/"']],
  ['GET /v1/watch/kv/empty/?recurse', ['key_prefix "empty/"']],
  ['PUT /v1/txn', ['key_prefix "cfg/"'], [{ KV: { Verb: 'get-tree', Key: 'cfg/' } }]],
  ['GET /v1/health/service/db', instancesOfDb],
  ['GET /v1/health/checks/db', instancesOfDb],
  ['GET /v1/catalog/service/db', instancesOfDb],
  ['GET /v1/watch/service/db', instancesOfDb],
  ['GET /v1/catalog/services', ['node_prefix ""', 'service_prefix ""']],
  ['GET /v1/catalog/nodes', ['node_prefix ""']],
  ['GET /v1/catalog/node/n1', ['node "n1"']],
])('%s needs %j', async (line, heads, body) => {
  const { access } = tokens({ shop: '', writer: '' })
  const usage = new Usage(() => {})
  const of = (secret: string): Caller => usage.observed(access.callers.of(secret) as Caller)
  const { api } = registryWorld({}, { ...access, callers: { of } })
  await ask(api, 'PUT /v1/kv/cfg/a', { headers: { 'x-consul-token': 'writer' } })
  const cancellation = new Cancellation()
  await ask(api, line, { headers: { 'x-consul-token': 'shop' }, body: body ?? '', cancellation })
  cancellation.cancel()
  expect(suggestPolicy(usage.usesOf('shop'))).toBe(
    heads.map((head) => `${head} {\n  policy = "read"\n}\n`).join('\n'),
  )
})

test('control characters in a name are escaped, and mean the same', () => {
  const name = 'a\u009B\u202Eb'
  const policy = suggestPolicy([{ resource: 'key', access: 'read', name }])
  expect(policy).toContain(String.raw`key "a\u009b\u202eb"`)
  expect(readPolicy(policy, 'request').rules).toMatchObject([{ name }])
})
