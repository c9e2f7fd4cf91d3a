import { expect, test } from 'vitest'
import { withWanAddresses } from '../../../src/api/index.ts'
import { apiRequest } from '../../../src/ports/request.ts'
import { aNode, aService } from '../../state/builders.ts'
import { ask, registryWorld } from '../../support/api-world.ts'
import { classify } from '../../support/routes.ts'

const tagged = { wan: { Address: '8.8.0.2', Port: 8080 }, lan: { Address: '10.0.0.2', Port: 80 } }

test('answers about another datacenter give the addresses tagged wan, those about this one do not', async () => {
  const { api } = registryWorld()
  const body = {
    Node: 'a',
    Address: '10.0.0.1',
    TaggedAddresses: { wan: '8.8.0.1' },
    Service: { Service: 'web', Address: '10.0.0.2', Port: 80, TaggedAddresses: tagged },
  }
  expect((await ask(api, 'PUT /v1/catalog/register', { body })).status).toBe(200)
  // The server that answers is in dc1. An agent of dc2 asks it too.
  const [near, far] = [withWanAddresses(api, 'dc1'), withWanAddresses(api, 'dc2')]

  const question = 'GET /v1/health/service/web?dc=dc1'
  expect((await ask(near, question)).json).toMatchObject([
    { Node: { Address: '10.0.0.1' }, Service: { Address: '10.0.0.2', Port: 80 } },
  ])
  expect((await ask(far, question)).json).toMatchObject([
    { Node: { Address: '8.8.0.1' }, Service: { Address: '8.8.0.2', Port: 8080, TaggedAddresses: tagged } },
  ])
  const row = await ask(far, 'GET /v1/catalog/service/web?dc=dc1')
  expect(row.json).toMatchObject([{ Address: '8.8.0.1', ServiceAddress: '8.8.0.2', ServicePort: 8080 }])
  expect(row.headers['X-Consul-Translate-Addresses']).toBe('true')
})

test('fields without a value in the wan address are unchanged', async () => {
  const { api } = registryWorld()
  const service = {
    Service: 'web',
    Address: '10.0.0.2',
    Port: 80,
    TaggedAddresses: { wan: { Address: '8.8.0.2' } },
  }
  await ask(api, 'PUT /v1/catalog/register', { body: { Node: 'a', Address: '10.0.0.1', Service: service } })
  const far = withWanAddresses(api, 'dc2')
  const instances = await ask(far, 'GET /v1/health/service/web?dc=dc1')
  expect(instances.json).toMatchObject([{ Service: { Address: '8.8.0.2', Port: 80 } }])
  const rows = await ask(far, 'GET /v1/catalog/service/web?dc=dc1')
  expect(rows.json).toMatchObject([{ Address: '10.0.0.1', ServiceAddress: '8.8.0.2', ServicePort: 80 }])
})

test('instances that a prepared query found in another datacenter have the addresses tagged wan', async () => {
  const [home, other] = [registryWorld(), registryWorld()]
  home.registry.others.set('dc2', other.api)
  const instance = { Node: 'a', Address: '10.0.0.1', TaggedAddresses: { wan: '8.8.0.1' } }
  const search = { Service: 'web', Failover: { Datacenters: ['dc2'] } }
  await ask(home.api, 'POST /v1/query', { body: { Name: 'anywhere', Service: search } })
  await ask(other.api, 'PUT /v1/catalog/register', { body: { ...instance, Service: { Service: 'web' } } })
  const agent = withWanAddresses(home.api, 'dc1')
  const address = async (): Promise<unknown> => (await ask(agent, 'GET /v1/query/anywhere/execute')).json

  expect(await address()).toMatchObject({ Datacenter: 'dc2', Nodes: [{ Node: { Address: '8.8.0.1' } }] })
  await ask(home.api, 'PUT /v1/catalog/register', { body: { ...instance, Service: { Service: 'web' } } })
  expect(await address()).toMatchObject({ Datacenter: 'dc1', Nodes: [{ Node: { Address: '10.0.0.1' } }] })
})

test('a prepared query may find more than fits into memory at once', async () => {
  const { api, registry } = registryWorld()
  await ask(api, 'POST /v1/query', { body: { Name: 'all', Service: { Service: 'web' } } })
  const service = aService({ tags: ['x'.repeat(4_000_000)] })
  for (const name of ['a', 'b', 'c', 'd', 'e'])
    registry.apply({ type: 'register', node: aNode({ name }), skipNodeUpdate: false, service, checks: [] })
  const agent = withWanAddresses(api, 'dc1')
  const question = classify({ ...apiRequest('GET', '/v1/query/all/execute'), caller: {} })
  const { status, headers, stream } = await agent(question)
  let length = 0
  for await (const { length: more } of stream ?? []) length += more
  expect([status, headers['Transfer-Encoding']]).toEqual([200, 'chunked'])
  expect(length).toBeGreaterThan(20_000_000)
})
