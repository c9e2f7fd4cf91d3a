import { expect, test } from 'vitest'
import type { Member, MemberStatus } from '../../src/ports/membership.ts'
import { guardedWorld } from '../support/agent-world.ts'
import { ask } from '../support/api-world.ts'

const member = (name: string, tags: Member['tags'], status: MemberStatus = 'alive'): Member => {
  return { name, address: '10.0.0.1', port: 8301, tags, status, versions: [1, 5, 2, 2, 5, 4] }
}

test('the hosts that still run Consul are listed with its release', async () => {
  const members = [
    member('ours', { role: 'node', build: '1.22.0:', format: '3' }),
    member('old', { role: 'node', build: '1.8.7+dfsg1:' }),
    member('new', { role: 'consul', build: '1.22.0:cafe' }, 'failed'),
    member('gone', { role: 'node', build: '1.8.7:' }, 'left'),
  ]
  const { api } = await guardedWorld({ members })
  expect((await ask(api as never, 'GET /v1/internal/consul-agents')).json).toEqual([
    { Node: 'old', Address: '10.0.0.1', Version: '1.8.7+dfsg1', Server: false, Status: 'alive' },
    { Node: 'new', Address: '10.0.0.1', Version: '1.22.0', Server: true, Status: 'failed' },
  ])
})
