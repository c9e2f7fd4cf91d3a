import { expect, test, vi } from 'vitest'
import { apiRequest } from '../../src/ports/request.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { ask, isForLeader, registryWorld } from '../support/api-world.ts'

test('the list of services counts instances and their checks, and once those of a node they share', async () => {
  const { api } = registryWorld()
  const service = (id: string, Status: string): string =>
    JSON.stringify({
      Node: 'n1',
      Address: '127.0.0.1',
      Service: {
        ID: id,
        Service: 'shop',
        Tags: [id],
      },
      Checks: [
        {
          CheckID: 'serfHealth',
          Status: 'passing',
        },
        {
          CheckID: `service:${id}`,
          ServiceID: id,
          Status,
        },
      ],
    })
  await ask(api, 'PUT /v1/catalog/register', { body: service('shop-1', 'passing') })
  await ask(api, 'PUT /v1/catalog/register', { body: service('shop-2', 'critical') })
  const { status, text, headers } = await ask(api, 'GET /v1/internal/ui/services')
  expect(status).toBe(200)
  expect(headers['X-Consul-Index']).toBe('12')
  expect(JSON.parse(text)).toMatchObject([
    {
      Name: 'shop',
      Datacenter: 'dc1',
      Tags: ['shop-1', 'shop-2'],
      Nodes: ['n1'],
      InstanceCount: 2,
      ChecksPassing: 2,
      ChecksWarning: 0,
      ChecksCritical: 1,
    },
  ])
  expect(text).not.toContain('InstanceHealth')
  expect((await ask(api, 'GET /v1/internal/ui/services?health')).json).toMatchObject([
    { InstanceHealth: { passing: 1, warning: 0, critical: 1 } },
  ])
})

test('a search finds services by addresses, IDs, tags and metadata of their instances', async () => {
  const { api } = registryWorld()
  const service = { ID: 'shop-1', Service: 'shop', Address: '10.1.2.3', Port: 80, Tags: ['Canary'] }
  const body = { Node: 'n1', Address: '10.9.9.9', Service: { ...service, Meta: { owner: 'ann' } } }
  await ask(api, 'PUT /v1/catalog/register', { body })
  await ask(api, 'PUT /v1/catalog/register', {
    body: { Node: 'n2', Address: '10.9.9.8', Service: { Service: 'cart' } },
  })
  const found = async (words: string): Promise<unknown> => {
    const { json } = await ask(api, `GET /v1/internal/ui/services?search=${encodeURIComponent(words)}`)
    return (json as { Name: string }[]).map(({ Name }) => Name)
  }
  for (const words of ['shop-1', '10.1.2.3:80', 'canary', 'owner=ANN', '10.9.9.9 shop'])
    expect(await found(words), words).toEqual(['shop'])
  expect(await found('10.9.9')).toEqual(['cart', 'shop'])
  expect(await found('ann cart')).toEqual([])
})

test('tags that change while a long list is put together are there the next time', async () => {
  const { api } = registryWorld()
  const register = (at: number, tag: string): Promise<object> =>
    ask(api, 'PUT /v1/catalog/register', {
      body: { Node: 'n1', Address: '10.9.9.9', Service: { Service: `shop-${at}`, Tags: [tag] } },
    })
  for (let at = 0; at < 120; at += 1) await register(at, 'old')
  const first = ask(api, 'GET /v1/internal/ui/services')
  await new Promise(setImmediate)
  await Promise.all([register(0, 'new'), first])
  const { json } = await ask(api, 'GET /v1/internal/ui/services')
  expect((json as { Name: string }[]).find(({ Name }) => Name === 'shop-0')).toMatchObject({ Tags: ['new'] })
})

test('a blocking query for the list returns after every visible change', async () => {
  const { api } = registryWorld()
  const register = (source: string): Promise<object> => {
    const service = { Service: 'shop', Meta: { 'external-source': source } }
    return ask(api, 'PUT /v1/catalog/register', {
      body: { Node: 'n1', Address: '127.0.0.1', Service: service },
    })
  }
  await register('nomad')
  const before = await ask(api, 'GET /v1/internal/ui/services')
  await register('kubernetes')
  const after = await ask(api, 'GET /v1/internal/ui/services')
  expect([before.json, after.json]).toMatchObject([
    [{ ExternalSources: ['nomad'] }],
    [{ ExternalSources: ['kubernetes'] }],
  ])
  expect([before, after].map(({ headers }) => headers['X-Consul-Index'])).toEqual(['11', '12'])
})

test.each(['services', 'nodes'])(
  'to wait for the list of %s costs the same, however many there are',
  async (list) => {
    const { api, registry } = registryWorld()
    const watch = vi.spyOn(registry.state, 'watch')
    for (let number = 0; number < 20; number++) {
      const body = { Node: `n${number}`, Address: '127.0.0.1', Service: { Service: `shop-${number}` } }
      await ask(api, 'PUT /v1/catalog/register', { body })
    }
    const { headers } = await ask(api, `GET /v1/internal/ui/${list}`)
    const cancellation = new Cancellation()
    cancellation.cancel()
    await ask(api, `GET /v1/internal/ui/${list}?index=${headers['X-Consul-Index']}`, { cancellation })
    expect(watch.mock.calls.map(([topics]) => topics.length)).toEqual([list === 'services' ? 4 : 2])
  },
)

test('the leader returns the Raft configuration, because it knows the logs of all servers, except with ?stale', () => {
  expect(isForLeader(apiRequest('GET', '/v1/operator/raft/configuration'))).toBe(true)
  expect(isForLeader(apiRequest('GET', '/v1/operator/raft/configuration?stale'))).toBe(false)
  expect(isForLeader(apiRequest('GET', '/v1/catalog/services'))).toBe(false)
})

test('the timeline of the Raft group is that of this server', async () => {
  const { api, registry } = registryWorld()
  const servers = [{ id: 'a', address: 'a:1', voter: true }]
  registry.raftEvents = [
    { ageMs: 3_000, event: { kind: 'configuration', servers } },
    { ageMs: 2_000, event: { kind: 'vote', term: 2, candidate: 'a' } },
    { ageMs: 1_000, event: { kind: 'leadership', term: 2, role: 'follower', leader: undefined } },
    { ageMs: 0, event: { kind: 'snapshot', index: 9, bytes: 5 } },
  ]
  expect((await ask(api, 'GET /v1/internal/raft/timeline')).json).toEqual([
    {
      At: '1969-12-31T23:59:57.000Z',
      AgeMs: 3_000,
      Kind: 'configuration',
      Servers: [{ ID: 'a', Address: 'a:1', Voter: true }],
    },
    { At: '1969-12-31T23:59:58.000Z', AgeMs: 2_000, Kind: 'vote', Term: 2, Candidate: 'a' },
    {
      At: '1969-12-31T23:59:59.000Z',
      AgeMs: 1_000,
      Kind: 'leadership',
      Term: 2,
      Role: 'follower',
      Leader: '',
    },
    { At: '1970-01-01T00:00:00.000Z', AgeMs: 0, Kind: 'snapshot', Index: 9, Bytes: 5 },
  ])
})
