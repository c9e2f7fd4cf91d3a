/** The list of the services that a transparent proxy may call. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { bindFeatureRoutes } from '../../../../src/api/routing/route.ts'
import { silentMetrics } from '../../../../src/domain/metrics.ts'
import { cacheRoutes } from '../../../../src/features/cache/routes.ts'
import { Publisher } from '../../../../src/features/cache/server/publisher.ts'
import { decidingIntention } from '../../../../src/features/mesh/intentions/decision.ts'
import { intentionHandlers } from '../../../../src/features/mesh/intentions/server.ts'
import { tokens } from '../../../support/access-control.ts'
import { ask } from '../../../support/api-world.ts'
import { sharedParts, TestHost, TestServer } from '../../cache/world.ts'
import { deregister, linking, native, plain, register, sidecarOf } from '../catalog/world.ts'
import { allHttp, entry, meshWorld, resolver, speaks, type MeshWorld } from '../chain/world.ts'
import { intentionOf } from '../envoy/states.ts'

interface Row {
  readonly Name: string
  readonly Address: string
  readonly Config: object
}

const path = '/v1/internal/mesh/upstreams/web'
const read = ({ api }: MeshWorld, query = 'default-policy=deny') => ask(api, `GET ${path}?${query}`)
const rowsIn = async (world: MeshWorld, query?: string): Promise<Row[]> =>
  (await read(world, query)).json as Row[]
const namesIn = async (world: MeshWorld, query?: string): Promise<string[]> =>
  (await rowsIn(world, query)).map(({ Name }) => Name)
const allowing = (name: string) =>
  entry('service-intentions', name, { Sources: [{ Name: 'web', Action: 'allow' }] })

test('the list agrees with the deciding intention, and counts permissions as allowing', async () => {
  const permissions = [{ Action: 'deny', HTTP: { PathPrefix: '/' } }]
  const written = fc.uniqueArray(
    fc.tuple(
      fc.constantFrom('web', 'Web', 'other', '*'),
      fc.constantFrom('api', 'DB', 'web', '*'),
      fc.constantFrom<string | readonly object[]>('allow', 'deny', permissions),
    ),
    { selector: ([source, destination]) => `${source} ${destination}` },
  )
  const property = fc.property(written, fc.constantFrom('allow', 'deny'), async (all, policy) => {
    const valid = all.filter(([, destination, effect]) => destination !== '*' || effect !== permissions)
    const world = meshWorld()
    const names = ['api', 'cache', 'db', 'web']
    for (const service of [...names.map(native), plain('outside')]) world.registry.apply(register(service))
    const entries = [...Map.groupBy(valid, ([, destination]) => destination)].map(([destination, group]) =>
      entry('service-intentions', destination, {
        Sources: group.map(([Name, , effect]) => ({
          Name,
          [effect === permissions ? 'Permissions' : 'Action']: effect,
        })),
      }),
    )
    expect(world.put(allHttp, ...entries)).toBeUndefined()
    const intentions = valid.map((each) => intentionOf(...each))
    const expected = names.filter(
      (destination) =>
        (decidingIntention({ source: 'web', destination }, intentions)?.action ?? policy) !== 'deny',
    )
    expect(await namesIn(world, `default-policy=${policy}`)).toEqual(expected)
  })
  await fc.assert(property, { seed: 158, numRuns: 100 })
})

test('a row has the address, the defaults of the caller, and the spelling of the proxies', async () => {
  const world = meshWorld()
  const UpstreamConfig = { Overrides: [{ Name: 'db', Limits: { MaxConnections: 7 } }] }
  world.put(resolver('DB', {}), allowing('db'), entry('service-defaults', 'web', { UpstreamConfig }))
  world.registry.apply(register(sidecarOf('db')))
  expect(await rowsIn(world)).toEqual([
    { Name: 'db', Address: '240.180.110.5', Config: { limits: { MaxConnections: 7 } } },
  ])
})

test.each([
  ['its instances', [register(plain('legacy')), linking('out', '*')]],
  ["a gateway's link", [register(plain('LEGACY')), linking('out', 'legacy')]],
  ['its proxies', [linking('out', 'LEGACY'), register(sidecarOf('legacy'))]],
])('a name is spelled like the certificate of the receiver, which follows %s', async (_, commands) => {
  const world = meshWorld()
  world.put(allowing('Legacy'))
  for (const command of commands) world.registry.apply(command)
  expect(await namesIn(world)).toEqual(['legacy'])
})

test('each change of the list raises its index', async () => {
  const world = meshWorld()
  world.registry.apply(register(native('cache')))
  const changes = [
    () => world.put(allowing('db')),
    () => world.put(speaks('db', 'http')),
    () => world.put(allowing('*')),
    () => world.registry.apply(register(native('api'))),
    () => world.registry.apply(register(native('DB'))),
    () => world.registry.apply(deregister('api')),
    () => world.put(resolver('legacy', {})),
    () => world.registry.apply(linking('out', 'Legacy')),
    () => world.remove(allowing('*')) ?? world.remove(allowing('db')),
  ]
  for (const change of changes) {
    const before = await read(world)
    const waiting = read(world, `default-policy=deny&index=${before.headers['X-Consul-Index']}`)
    change()
    world.registry.state.flush()
    expect((await waiting).text).not.toBe(before.text)
  }
})

test('a client agent receives only the rows that change, so none for a name outside the mesh', async () => {
  const host = new TestHost()
  const shared = sharedParts(host.clock)
  const server = new TestServer(host.clock, undefined, shared, (core) => [
    ...intentionHandlers()(core),
    ...bindFeatureRoutes(cacheRoutes, undefined, new Publisher(core, silentMetrics, shared)),
  ])
  host.connect(server)
  server.registry.apply(register(native('db')))
  const target = `${path}?default-policy=allow&stale`
  await host.get(target)
  host.received = ''
  for (const service of [plain('job'), native('api')]) {
    server.registry.apply(register(service))
    await host.pass(1_000)
  }
  expect(host.received.match(/240\.[\d.]+/g)).toEqual(['240.178.44.185'])
  expect((await host.get(target)).json).toMatchObject([{ Name: 'api' }, { Name: 'db' }])
})

test('a token needs the intentions of the caller, and learns that names are hidden', async () => {
  const rules = 'service "web" { policy = "write" }\nservice "api" { policy = "read" }'
  const world = meshWorld(tokens({ own: rules, other: 'service "api" { policy = "write" }' }).access)
  world.put(allowing('api'), allowing('secret'))
  const as = (token: string) =>
    ask(world.api, `GET ${path}?default-policy=deny`, { headers: { 'x-consul-token': token } })
  expect(await as('own')).toMatchObject({
    json: [{ Name: 'api' }],
    headers: { 'X-Consul-Results-Filtered-By-Acls': 'true' },
  })
  expect((await as('other')).status).toBe(403)
})
