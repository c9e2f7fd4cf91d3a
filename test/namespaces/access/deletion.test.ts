/** Who may delete a namespace with all that it contains. */
import { expect, test } from 'vitest'
import type { DefaultPolicy } from '../../../src/access/authorizers.ts'
import { aclWorld } from '../../support/acl-world.ts'

const readOnly = (resource: string): string => `${resource}_prefix "" { policy = "read" }`

test.each<[DefaultPolicy, rules: string, lacks: string | undefined]>([
  ['allow', readOnly('key'), 'key'],
  ['allow', readOnly('service'), 'service'],
  ['allow', readOnly('session'), 'session'],
  ['allow', 'namespace "dev" { key_prefix "secrets/" { policy = "deny" } }', 'key'],
  ['allow', `namespace "prod" { ${readOnly('key')} }`, undefined],
  ['allow', `${readOnly('key')} namespace "dev" { key_prefix "" { policy = "write" } }`, undefined],
  ['deny', 'operator = "write"', undefined],
])('with the default policy %s, a token with %s lacks: %s', async (defaultPolicy, Rules, lacks) => {
  const world = aclWorld({ defaultPolicy })
  await world.ask('PUT /v1/namespace', { Name: 'dev' })
  await world.ask('PUT /v1/acl/policy', { Name: 'own', Rules })
  const { json } = await world.ask('PUT /v1/acl/token', { Policies: [{ Name: 'own' }] })
  const { SecretID } = json as { SecretID: string }
  expect(await world.ask('DELETE /v1/namespace/dev?force', '', SecretID)).toMatchObject(
    lacks ? { status: 403, text: expect.stringMatching(`'${lacks}:write'.*dev`) } : { status: 200 },
  )
  expect((await world.ask('GET /v1/namespace/dev')).status).toBe(lacks ? 200 : 404)
})
