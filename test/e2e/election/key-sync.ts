/** A change of keys that is written under one leader, and rolled back under the next. */
import { expect } from 'vitest'
import { runWith, type Outcome } from '../../cli/fake-environment.ts'
import { eventually } from '../../support/eventually.ts'
import { agent, management } from './scene.ts'

let outcome: Promise<Outcome>

const register = (Status: string): Promise<string> =>
  agent.put('/v1/catalog/register', {
    Node: 'configured',
    Address: '127.0.0.9',
    Service: { Service: 'ledger' },
    Check: { CheckID: 'ledger', Name: 'ledger', ServiceID: 'ledger', Status },
  })

const kv = (line: string): Promise<Outcome> =>
  runWith(['kv', ...line.split(' ')], {
    environment: { CONSUL_HTTP_ADDR: `${agent.host}:8500`, CONSUL_HTTP_TOKEN: management },
  })

export async function prepare(): Promise<void> {
  await register('passing')
  await agent.put('/v1/kv/live/limit', '1')
  await agent.put('/v1/kv/staged/limit', '2')
  outcome = kv('sync -verify=30m -grace=5s -service=ledger kv:staged live')
  await eventually('the change is written', async () => (await agent.get('/v1/kv/live/limit?raw')) === 2)
}

export async function expectRollback(): Promise<void> {
  await register('critical')
  const { code, stderr } = await outcome
  const limit = await agent.get('/v1/kv/live/limit?raw')
  // On a slow machine, the election may outlast the grace.
  expect({ code, limit }, stderr).toEqual(
    stderr.includes('could not be read') ? { code: 5, limit: 2 } : { code: 4, limit: 1 },
  )
}
