/** Proxies and native services in the catalog, and the permissions for them. */
import { expect, test } from 'vitest'
import { service as inConsul } from '../../../../src/archive/consul/catalog-records.ts'
import { Reader } from '../../../../src/formats/msgpack/reader.ts'
import { encodeValues, readValue } from '../../../../src/formats/msgpack/value.ts'
import { upgradeProxies } from '../../../../src/features/mesh/sidecars/server.ts'
import { exactHeader } from '../../../../src/ports/route.ts'
import type { ServiceRecord } from '../../../../src/state/index.ts'
import { tokens } from '../../../support/access-control.ts'
import { guardedWorld } from '../../../support/agent-world.ts'
import { ask, registryWorld } from '../../../support/api-world.ts'

const Proxy = {
  DestinationServiceName: 'web',
  Mode: 'transparent',
  Config: { protocol: 'http', list: [1, 'a'] },
  Upstreams: [{ DestinationName: 'db', LocalBindPort: 1, MeshGateway: { Mode: 'local' } }],
}
const proxy = { Service: 'p', Kind: 'connect-proxy', Port: 1, Proxy }
const onNode = (Service: object) => ({ Node: 'n', Address: '10.0.0.1', Service })
const exact = { [exactHeader]: '1' }

function catalogWorld() {
  const { api, registry } = registryWorld()
  const register = (Service: object, headers = {}) =>
    ask(api, 'PUT /v1/catalog/register', { body: onNode(Service), headers })
  const stored = () => registry.state.catalog.service('n', 'p') as ServiceRecord
  /** Stores the proxy as a cluster below format level 4 did, with its settings only in `asSent`. */
  const registerOld = async (): Promise<void> => {
    await register(proxy, exact)
    const { proxy: _, node, createIndex: _created, modifyIndex: index, ...service } = stored()
    const operation = { on: 'service', verb: 'cas', node, service, index } as const
    registry.apply({ type: 'transaction', operations: [operation] })
  }
  return { api, registry, register, registerOld, stored }
}

test('registrations and transactions store what agents would refuse, and an identical one changes nothing', async () => {
  const { api, register, stored } = catalogWorld()
  await register(proxy)
  const before = stored()
  await register(proxy)
  expect(stored()).toBe(before)
  const native = {
    Service: { Verb: 'set', Node: 'n', Service: { Service: 'q', Port: 1, Connect: { Native: true } } },
  }
  await ask(api, 'PUT /v1/txn', { body: [native] })
  expect((await ask(api, 'GET /v1/catalog/service/p')).json).toMatchObject([{ ServiceProxy: Proxy }])
  expect((await ask(api, 'GET /v1/catalog/service/q?filter=ServiceConnect.Native==true')).json).toHaveLength(
    1,
  )
})

test('the catalog refuses an invalid proxy and a sidecar, but not the bare kind of a saved registration', async () => {
  const { api, register } = catalogWorld()
  const invalid = { ...proxy, Port: 0 }
  expect((await register(invalid)).text).toContain('Port or SocketPath must be set')
  const body = [{ Service: { Verb: 'set', Node: 'n', Service: invalid } }]
  expect((await ask(api, 'PUT /v1/txn', { body })).text).toContain('Port or SocketPath must be set')
  expect((await register({ Service: 'a', Connect: { SidecarService: {} } })).text).toContain(
    'only works with an agent',
  )
  expect((await register({ Service: 'p', Kind: 'connect-proxy' })).status).toBe(200)
  expect((await register({ ...invalid, Proxy: { ...Proxy, Later: 1, Mode: 7 } }, exact)).status).toBe(200)
})

test("the proxies that Consul's agents registered below level 4 join the mesh, and look the same to them", async () => {
  const { api, registry, register, registerOld, stored } = catalogWorld()
  await registerOld()
  const seen = async () => {
    const { text } = await ask(api, 'GET /v1/catalog/node-services/n', { headers: exact })
    return JSON.parse(text.replace(/"ModifyIndex":\d+/g, '"ModifyIndex":0')) as unknown
  }
  const before = await seen()
  expect(stored().proxy).toBeUndefined()
  await upgradeProxies(registry, () => false)
  expect((await ask(api, 'GET /v1/health/connect/web')).json).toMatchObject([{ Service: { Proxy } }])
  expect(await seen()).toEqual(before)
  const upgraded = stored()
  await upgradeProxies(registry, () => false)
  await register(proxy, exact)
  expect(stored()).toBe(upgraded)
})

test.each([true, false])("a proxy goes through Consul's snapshots; from old data: %s", async (isOld) => {
  const [world, newest] = [catalogWorld(), catalogWorld()]
  await Promise.all([isOld ? world.registerOld() : world.register(proxy, exact), newest.register(proxy)])
  const value = readValue(new Reader(encodeValues(inConsul.write(world.stored()))))
  expect([inConsul.read(value).proxy, inConsul.unread?.(value)]).toEqual([newest.stored().proxy, []])
})

test('a proxy needs write permission on its own name and on its destination, and a sidecar on its service too', async () => {
  const writing = (...names: string[]) =>
    names.map((name) => `service "${name}" { policy = "write" }`).join('\n')
  const node = 'node "n" { policy = "write" }\n'
  const { access } = tokens({
    own: node + writing('p', 'web-sidecar-proxy'),
    service: node + writing('web'),
    both: node + writing('p', 'web', 'web-sidecar-proxy'),
  })
  const { api, local } = await guardedWorld({ access })
  const standalone = { ...proxy, Proxy: { DestinationServiceName: 'web' } }
  const requests = [
    ['agent/service/register', standalone],
    ['agent/service/register', { Name: 'web', Connect: { SidecarService: {} } }],
    ['catalog/register', onNode(standalone)],
    ['txn', [{ Service: { Verb: 'set', Node: 'n', Service: standalone } }]],
  ] as const
  async function outcomes(token: string): Promise<boolean[]> {
    const denied = []
    for (const [path, body] of requests) {
      const { text } = await ask(api, `PUT /v1/${path}`, { body, headers: { 'x-consul-token': token } })
      denied.push(text.includes("lacks permission 'service:write'"))
    }
    return denied
  }
  for (const token of ['own', 'service']) expect(await outcomes(token)).toEqual([true, true, true, true])
  expect(local.services().size).toBe(0)
  expect([await outcomes('both'), local.services().size]).toEqual([[false, false, false, false], 3])
})
