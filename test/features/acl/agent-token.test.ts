import { expect, test } from 'vitest'
import { tokens } from '../../support/access-control.ts'
import { guardedWorld } from '../../support/agent-world.ts'
import { ask } from '../../support/api-world.ts'

const asked = { headers: { 'x-consul-token': 'root' }, body: { Token: 'secret' } }

test.each([
  ['default', 200],
  ['acl_agent_token', 200],
  ['other', 404],
  ['constructor', 404],
  ['__proto__', 404],
  ['toString', 404],
])('setting the agent token %s gives status %i', async (name, status) => {
  const { api } = await guardedWorld({ access: tokens({ root: 'agent "n1" { policy = "write" }' }).access })
  expect((await ask(api, `PUT /v1/agent/token/${name}`, asked)).status).toBe(status)
})
