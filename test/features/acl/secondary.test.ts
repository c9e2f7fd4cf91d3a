/** What a secondary datacenter decides itself, before and after a promotion. */
import { expect, test } from 'vitest'
import { aToken } from '../../state/builders.ts'
import { aclWorld, management, managementId } from '../../support/acl-world.ts'

const localId = '33333333-3333-4333-8333-333333333333'

function federation() {
  const [primary, here] = [aclWorld(), aclWorld({ primaryDatacenter: 'west', replicatesTokens: true })]
  here.registry.others.set('west', ({ method, path, body, headers }) =>
    primary.ask(`${method} ${path}`, body.toString(), headers['x-consul-token'] ?? ''),
  )
  return here
}

test('the primary judges global writes, and the secondary local ones', async () => {
  const here = federation()
  const powerless = aToken({ accessorId: managementId, secretHash: here.registry.hashOf(management) })
  const tokens = [powerless, aToken({ accessorId: localId, isLocal: true })]
  here.registry.apply({ type: 'change-access', set: { tokens }, remove: {} })
  for (const [kind, body] of Object.entries({ policy: { Name: 'a' }, role: { Name: 'a' }, token: {} })) {
    expect(await here.ask(`PUT /v1/acl/${kind}`, body, '')).toMatchObject({ status: 403 })
    expect(await here.ask(`PUT /v1/acl/${kind}`, body)).toMatchObject({ status: 200 })
  }
  const local = `/v1/acl/token/${localId}`
  for (const line of [
    'PUT /v1/acl/token',
    `PUT ${local}`,
    `PUT ${local}/clone`,
    `DELETE ${local}`,
    'PUT /v1/acl/auth-method',
  ])
    expect(await here.ask(line, { Local: true })).toMatchObject({ status: 403 })
})

test("deleting an auth method spares the tokens from the primary's method of that name", async () => {
  const here = federation()
  const method = { name: 'sso', type: 'jwt', displayName: '', description: '', maxTokenTtlMs: 0, config: {} }
  const tokens = [true, false].map((isLocal) =>
    aToken({ accessorId: `is-${isLocal}`, isLocal, authMethod: 'sso' }),
  )
  here.registry.apply({
    type: 'change-access',
    set: { tokens, authMethods: [{ ...method, tokenLocality: '' }] },
    remove: {},
  })
  await here.ask('DELETE /v1/acl/auth-method/sso')
  const left = here.registry.state.access.all('tokens').run().value
  expect(left.filter(({ authMethod }) => authMethod)).toMatchObject([{ isLocal: false }])
})

test.each(['with', 'without'])(
  'after a promotion %s replicated tokens, a bootstrap needs the reset',
  async (kind) => {
    const world = aclWorld()
    if (kind === 'without') {
      world.registry.apply({ type: 'change-access', set: {}, remove: { tokens: [managementId] } })
      world.registry.apply({ type: 'set-metadata', key: 'acl-secondary', value: 'yes' })
    }
    const bootstrap = () => world.ask('PUT /v1/acl/bootstrap', '', '')
    const { status, text } = await bootstrap()
    expect(status).toBe(403)
    world.resets.push(Number(/reset index: (\d+)/.exec(text)?.[1]))
    expect([(await bootstrap()).status, (await bootstrap()).status, world.resets]).toEqual([200, 403, []])
  },
)
