/**
 * Two datacenters whose private networks cannot reach each other. The callers and the applications are in this process, on Unix
 * sockets. During the tests, calls flow from east to west that must not fail.
 */
import { once } from 'node:events'
import type { Server } from 'node:net'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest'
import { eventually } from '../../support/eventually.ts'
import { Folder } from '../program.ts'
import { call, httpApplication, succeeded, Traffic, type Answer } from './envoy-mesh.ts'
import { IsolatedDatacenter } from './isolated-datacenter.ts'

const east = new IsolatedDatacenter('east', '10.79.0.1')
const west = new IsolatedDatacenter('west', '10.79.0.2')
const folder = new Folder()
const traffic = new Traffic()
const applications: Server[] = []

const socketOf = (name: string): string => join(folder.path, `${name}.sock`)
const ask = (upstream: string): Promise<Answer> => call({ socketPath: socketOf(upstream) })
const answers = (upstream: string, body: string): Promise<boolean> =>
  eventually(`${upstream} gets "${body}"`, async () => (await ask(upstream)).body === body)
const fails = (upstream: string): Promise<boolean> =>
  eventually(`${upstream} fails`, () =>
    ask(upstream).then(
      ({ status }) => status !== 200,
      () => true,
    ),
  )
const write = (entry: object): Promise<unknown> => east.ask('PUT config', entry)
const intend = (Name: string, Action: string): Promise<unknown> =>
  write({
    Kind: 'service-intentions',
    Name,
    Sources: ['web', 'batch'].map((each) => ({ Name: each, Action })),
  })
const verdict = async (destination: string): Promise<string> =>
  (await east.ask<{ Verdict: string }>(`GET agent/connect/explain?source=web&destination=${destination}`))
    .Verdict

async function serve(datacenter: IsolatedDatacenter, service: string, Port: number): Promise<void> {
  const name = `${service} in ${datacenter.name}`
  const application = httpApplication(name)
  applications.push(application)
  await once(application.listen(socketOf(name)), 'listening')
  const Proxy = { DestinationServiceName: service, LocalServiceSocketPath: socketOf(name) }
  await datacenter.register(`${service}-proxy`, { Kind: 'connect-proxy', Port, Proxy, Tags: ['new'] })
}

function registerCaller(service: string, Port: number, upstreams: Record<string, object>): Promise<void> {
  const Upstreams = Object.entries(upstreams).map(([DestinationName, more]) => ({
    DestinationName,
    LocalBindSocketPath: socketOf(`${service} to ${DestinationName}`),
    ...more,
  }))
  const Proxy = { DestinationServiceName: service, LocalServicePort: 1, Upstreams }
  return east.register(`${service}-proxy`, { Kind: 'connect-proxy', Port, Proxy })
}

beforeAll(async () => {
  await IsolatedDatacenter.join(east, west, folder)
  const [Config, MeshGateway] = [{ protocol: 'http' }, { Mode: 'local' }]
  await write({ Kind: 'proxy-defaults', Name: 'global', Config, MeshGateway })
  await write({ Kind: 'service-resolver', Name: 'shop', Failover: { '*': { Datacenters: ['west'] } } })
  const Subsets = { new: { Filter: '"new" in Service.Tags' } }
  await write({ Kind: 'service-resolver', Name: 'stock', Subsets, DefaultSubset: 'new' })
  await write({ Kind: 'terminating-gateway', Name: 'exit', Services: [{ Name: 'legacy' }] })
  await intend('*', 'allow')
  const inWest = { Datacenter: 'west' }
  await Promise.all([
    serve(east, 'shop', 21_001),
    serve(west, 'shop', 21_002),
    serve(west, 'stock', 21_003),
    west.register('exit', { Kind: 'terminating-gateway', Port: 21_004 }),
    west.register('legacy', { Port: 8080 }),
    registerCaller('web', 21_005, {
      stock: inWest,
      shop: {},
      legacy: { ...inWest, MeshGateway: { Mode: 'remote' } },
    }),
    registerCaller('batch', 21_006, { stock: inWest, shop: {} }),
  ])
  folder.write('index.html', 'legacy')
  west.host.start('busybox', ['httpd', '-f', '-p', `${west.host.address}:8080`, '-h', folder.path])
  const identity = (ServiceName: string): Promise<string> =>
    east.token({ ServiceIdentities: [{ ServiceName }] })
  const writes = (...names: readonly string[]): string =>
    `${names.map((name) => `service "${name}" { policy = "write" }`).join('\n')}\nnode_prefix "" { policy = "read" }`
  const [web, batch, shop, stock, exit, gateway] = await Promise.all([
    identity('web'),
    identity('batch'),
    identity('shop'),
    identity('stock'),
    east.tokenWith('exit', writes('exit', 'legacy')),
    east.tokenWith('gateway', `${writes('mesh-gateway')}\nservice_prefix "" { policy = "read" }`),
  ])
  // West asks east about a new token, but not for 5 s after east was silent, as it is before they have joined.
  await eventually('west has copied the tokens', async () => {
    const [original, copied] = await Promise.all([east, west].map((each) => each.ask<[]>('GET acl/tokens')))
    return original?.length === copied?.length
  })
  east.host.start('proconsul', ['connect', 'proxy', '-proxy-id=batch-proxy', batch])
  for (const { host } of [east, west])
    host.start('proconsul', ['connect', 'proxy', '-proxy-id=shop-proxy', shop])
  await Promise.all([
    east.startEnvoy('web-proxy', web),
    east.startGateway('gateway-1', 8443, gateway),
    west.startEnvoy('stock-proxy', stock),
    west.startEnvoy('exit', exit),
    west.startGateway('gateway-1', 8443, gateway),
    west.startGateway('gateway-2', 8444, gateway),
  ])
  await eventually(
    'both gateways of west are in use',
    async () =>
      ((await east.admin('gateway-1', '/clusters')).match(/^west\..*::health_flags::healthy$/gm) ?? [])
        .length > 1,
  )
  for (const caller of ['web', 'batch']) await answers(`${caller} to stock`, 'stock in west')
  const attempts = {
    Envoy: () => ask('web to stock').then(succeeded),
    'the built-in proxy': () => ask('batch to stock').then(succeeded),
  }
  traffic.start(attempts, 50)
})

beforeEach(() => onTestFailed(() => console.log(`${east.output}\n${west.output}`)))

afterEach(async () => {
  expect(await traffic.takeFailures()).toEqual([])
  for (const each of [east, west]) expect(await each.count('update_rejected|config_fail')).toBe(0)
})

afterAll(async () => {
  await traffic.stop()
  await Promise.all([east.host.stop(), west.host.stop()])
  for (const application of applications) application.close()
  folder.remove()
})

test('the mode local passes the gateways of both datacenters to a subset, and they have no certificate', async () => {
  expect(await east.count('mesh_gateway_remote.*downstream_cx_total')).toBeGreaterThan(0)
  expect(await west.count('mesh_gateway_local.*downstream_cx_total')).toBeGreaterThan(0)
  expect(await west.admin('gateway-1', '/certs')).not.toContain('spiffe:')
  await eventually('explain agrees', async () => (await verdict('stock')) === 'yes')
})

test('the mode remote reaches a service behind a terminating gateway', async () => {
  await answers('web to legacy', 'legacy')
  const clusters = await east.admin('web-proxy', '/clusters')
  expect(clusters).toMatch(/legacy\.default\.west\..*::10\.79\.0\.2:844[34]::health_flags::healthy/)
})

test('calls fail over to the other datacenter, where a deny holds', async () => {
  const upstreams = ['web to shop', 'batch to shop']
  for (const each of upstreams) await answers(each, 'shop in east')
  await east.ask('PUT agent/check/fail/shop-proxy')
  for (const each of upstreams) await answers(each, 'shop in west')
  await intend('shop', 'deny')
  for (const each of upstreams) await fails(each)
  await intend('shop', 'allow')
  for (const each of upstreams) await answers(each, 'shop in west')
})

test('the loss of one of two gateways fails no later call, also before its check does', async () => {
  await west.endEnvoy('gateway-2')
  await traffic.takeFailures()
  await eventually('its check fails', async () =>
    (await east.admin('gateway-1', '/clusters')).includes(':8444::health_flags::/failed_eds_health'),
  )
  expect(await traffic.takeFailures()).toEqual([])
})

test('a new root fails no call', async () => {
  const ends = [
    [east, 'web-proxy'],
    [west, 'stock-proxy'],
  ] as const
  const leaves = (): Promise<string[]> =>
    Promise.all(
      ends.map(async ([datacenter, id]) => {
        const { certificates } = JSON.parse(await datacenter.admin(id, '/certs')) as {
          certificates: { cert_chain?: { serial_number: string }[] }[]
        }
        return certificates.flatMap(({ cert_chain: chain = [] }) => chain)[0]?.serial_number ?? ''
      }),
    )
  const old = await leaves()
  expect(old).not.toContain('')
  const Config = { PrivateKeyType: 'ec', PrivateKeyBits: 384 }
  await east.ask('PUT connect/ca/configuration', { Provider: 'consul', Config })
  await eventually('both ends have new leaves', async () =>
    (await leaves()).every((serial) => serial !== '' && !old.includes(serial)),
  )
})

test('without a healthy gateway of their own, calls with the mode local fail, and do not go around it', async () => {
  const maintain = (isOn: boolean): Promise<unknown> =>
    east.ask(`PUT agent/service/maintenance/gateway-1?enable=${isOn}`)
  await maintain(true)
  for (const caller of ['web', 'batch']) await fails(`${caller} to stock`)
  await eventually('explain agrees', async () => (await verdict('stock')) === 'no')
  await answers('web to legacy', 'legacy')
  await maintain(false)
  for (const caller of ['web', 'batch']) await answers(`${caller} to stock`, 'stock in west')
  await traffic.takeFailures()
})
