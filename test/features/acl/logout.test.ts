/** A global token of a login, at a datacenter that has no copy of it. */
import { expect, test } from 'vitest'
import { aToken } from '../../state/builders.ts'
import { tokens } from '../../support/access-control.ts'
import { aclWorld } from '../../support/acl-world.ts'
import { ask, registryWorld } from '../../support/api-world.ts'

test.each([
  ['copies no tokens', false],
  ['has not copied it yet', true],
])('logout deletes it in the primary datacenter if this one %s', async (_, replicatesTokens) => {
  const primary = aclWorld()
  const token = aToken({ authMethod: 'sso', secretId: 'mei', secretHash: primary.registry.hashOf('mei') })
  primary.registry.apply({ type: 'change-access', set: { tokens: [token] }, remove: {} })
  const { registry, api } = registryWorld({}, tokens({ mei: '' }).access, {
    primaryDatacenter: 'primary',
    replicatesTokens,
    nodeName: 'n1',
    defaultPolicy: 'deny',
    downPolicy: 'extend-cache',
    resetFile: { read: async () => undefined, remove: async () => {} },
  })
  registry.others.set('primary', primary.api)
  const reply = await ask(api, 'POST /v1/acl/logout', { headers: { 'x-consul-token': 'mei' } })
  expect(reply).toMatchObject({ status: 200, text: 'true' })
  expect(await primary.ask('GET /v1/acl/token/self', '', 'mei')).toMatchObject({ status: 403 })
})
