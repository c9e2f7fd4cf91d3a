import { loadSync, type ServiceDefinition } from '@grpc/proto-loader'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { topics, type Topic } from '../../../../src/consul-rpc/subscribe/topics.ts'
import { View } from '../../../../src/consul-rpc/subscribe/view.ts'
import type { Event } from '../../../../src/gen/subscribe/Event.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'
import { imported, peersIn } from './imports.ts'

const contract = loadSync(join(import.meta.dirname, '../../../../proto/consul/subscribe.proto'))
const { Subscribe } = contract['subscribe.StateChangeSubscription'] as ServiceDefinition

test('a subscriber loses an instance before it gets its namesake from the other side', async () => {
  const { api, registry } = registryWorld()
  const peers = peersIn((command) => registry.write(command))
  const body = { Node: 'n1', Address: '10.0.0.1', Service: { ID: 'web-1', Service: 'web' } }
  await ask(api, 'PUT /v1/catalog/register', { body })
  await peers.create('east')
  await peers.put(imported('web', 1))
  const view = async () =>
    new View(
      topics.get(1) as Topic,
      registry.state.applied,
      (await ask(api, 'GET /v1/health/service/web')).body,
    )
  let known = await view()
  const eventsOf = async (change: unknown) => {
    await change
    const before = known
    known = await view()
    const batches = known.changesSince(before).map((bytes) => Subscribe?.responseDeserialize(bytes) as Event)
    return batches
      .flatMap(({ EventBatch }) => EventBatch?.Events ?? [])
      .map(
        ({ ServiceHealth: row }) =>
          `${row?.Op ? 'remove' : 'add'} ${row?.CheckServiceNode?.Service?.PeerName || 'local'}`,
      )
  }
  expect(await eventsOf(peers.update('east', { sharedNames: ['web'] }))).toEqual(['remove local', 'add east'])
  expect(await eventsOf(peers.put(imported('web', 1, { status: 'warning' })))).toEqual(['add east'])
  expect(await eventsOf(peers.update('east', { sharedNames: [] }))).toEqual(['remove east', 'add local'])
})
