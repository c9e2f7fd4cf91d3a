import { loadSync, type ServiceDefinition } from '@grpc/proto-loader'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { answerWith } from '../../../../src/consul-rpc/answer.ts'
import { topics, type Topic } from '../../../../src/consul-rpc/subscribe/topics.ts'
import { View } from '../../../../src/consul-rpc/subscribe/view.ts'
import type { Event } from '../../../../src/gen/subscribe/Event.ts'
import { exactly } from '../../../../src/server/consul-requests.ts'
import { methods } from '../../../consul-rpc/all-methods.ts'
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

test("a mesh gateway's list of services stays local, like the mesh", async () => {
  const { api, registry } = registryWorld()
  const peers = peersIn((command) => registry.write(command))
  const body = {
    Node: 'n1',
    Address: '10.0.0.1',
    Service: { Service: 'web', Port: 80, Connect: { Native: true } },
  }
  await ask(api, 'PUT /v1/catalog/register', { body })
  await peers.create('east', { sharedNames: ['web', 'db'] })
  await peers.put(imported('db', 1))
  await peers.update('east', { listedNames: ['db'] })
  expect((await ask(api, 'GET /v1/health/connect/web')).json).toHaveLength(1)

  const answer = answerWith(methods, exactly(api), silentLogger)
  const call = (method: string) =>
    answer({ method, sequence: 1, args: { Datacenter: 'dc1' } }, new Cancellation())
  expect((await call('Catalog.ListServices')).result).toHaveProperty('Services.db')
  expect((await call('Catalog.ServiceList')).result).toMatchObject({ Services: [{ Name: 'web' }] })
  const { path, options = '' } = topics.get(7) as Topic
  expect((await ask(api, `GET ${path('')}?dc=dc1${options}`)).json).toEqual({ web: [] })
})
