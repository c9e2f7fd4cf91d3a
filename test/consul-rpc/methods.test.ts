/** Methods of Consul's servers, answered from a registry. */
import { expect, test } from 'vitest'
import { exactly } from '../../src/server/consul-requests.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { Reader } from '../../src/formats/msgpack/reader.ts'
import { answerWith } from '../../src/consul-rpc/answer.ts'
import type { Outcome } from '../../src/consul-rpc/calls.ts'
import type { Json } from '../../src/consul-rpc/methods/method.ts'
import { encodeValues, fieldsOf, plain, readValue } from '../../src/formats/msgpack/value.ts'
import { registryWorld } from '../support/api-world.ts'
import { methods } from './all-methods.ts'

const answer = answerWith(methods, exactly(registryWorld().api), silentLogger)

/** The arguments as they arrive. */
function call(method: string, args: object): Promise<Outcome> {
  const received = fieldsOf(readValue(new Reader(encodeValues({ Datacenter: 'dc1', ...args }))))
  return answer({ method, sequence: 1, args: received }, new Cancellation())
}

const check = (CheckID: string, Status: string, ServiceID = ''): object => ({
  CheckID,
  Name: CheckID,
  Status,
  ServiceID,
})

test('a registration is found by name, by address and in summaries', async () => {
  const node = { Node: 'a', Address: '10.0.0.1' }
  const service = { ID: 'shop-1', Service: 'shop', Address: '10.0.0.7', Port: 80 }
  const Checks = [check('host', 'passing'), check('web', 'critical', 'shop-1'), check('disk', 'warning')]
  expect(await call('Catalog.Register', { ...node, Service: service, Checks })).toEqual({ result: {} })
  await call('Catalog.Register', { ...node, Service: { ID: 'v6', Service: 'six', Address: 'fd00::7' } })

  expect((await call('Catalog.ServiceList', {})).result).toMatchObject({
    Services: [{ Name: 'shop' }, { Name: 'six' }],
  })
  const at = async (ServiceAddress: string): Promise<unknown> =>
    plain((await call('Catalog.ServiceNodes', { ServiceAddress })).result as never)
  expect(await at('10.0.0.7')).toMatchObject({
    ServiceNodes: [{ ServiceName: 'shop', ServiceAddress: '10.0.0.7', Datacenter: 'dc1' }],
  })
  expect(await at('fd00::7')).toMatchObject({ ServiceNodes: [{ ServiceName: 'six' }] })
  // It belongs to a node, which agents look for in another way.
  expect(await at('10.0.0.1')).toMatchObject({ ServiceNodes: [] })
  expect(await at('10.0.0.8')).toMatchObject({ ServiceNodes: [] })

  expect(await call('Internal.CatalogOverview', {})).toEqual({
    result: {
      Nodes: [{ Name: '', Total: 1, Passing: 0, Warning: 1, Critical: 0 }],
      Services: [
        { Name: 'shop', Total: 1, Passing: 0, Warning: 0, Critical: 1 },
        { Name: 'six', Total: 1, Passing: 1, Warning: 0, Critical: 0 },
      ],
      Checks: [
        { Name: 'disk', Total: 1, Passing: 0, Warning: 1, Critical: 0 },
        { Name: 'host', Total: 1, Passing: 1, Warning: 0, Critical: 0 },
        { Name: 'web', Total: 1, Passing: 0, Warning: 0, Critical: 1 },
      ],
    },
  })
})

test('the central configuration of a service is empty', async () => {
  const { result } = await call('ConfigEntry.ResolveServiceConfig', { Name: 'shop' })
  expect(plain(readValue(new Reader(result as Buffer)))).toMatchObject({ ProxyConfig: {}, Index: 1 })
})

test('a gateway has no intentions', async () => {
  expect((await call('Internal.GatewayIntentions', {})).result).toMatchObject({ Intentions: [] })
})

test('the page of an agent shows all services, or those of one kind', async () => {
  const register = (Service: object): Promise<Outcome> =>
    call('Catalog.Register', { Node: 'b', Address: '10.0.0.2', Service })
  expect(await register({ Service: 'page' })).toEqual({ result: {} })
  const Proxy = { DestinationServiceName: 'page' }
  expect(await register({ Service: 'page-proxy', Kind: 'connect-proxy', Port: 1, Proxy })).toEqual({
    result: {},
  })
  const shown = async (args: object): Promise<readonly object[]> => {
    const { Nodes } = (await call('Internal.ServiceDump', args)).result as {
      Nodes: { Node: Json; Service: Json }[]
    }
    const onNode = Nodes.filter(({ Node }) => Node['Node'] === 'b')
    return onNode.map(({ Node, Service }) => [Node['Datacenter']?.toString(), Service['Service']])
  }
  expect(await shown({})).toEqual([
    ['dc1', 'page'],
    ['dc1', 'page-proxy'],
  ])
  expect(await shown({ UseServiceKind: true, ServiceKind: 'connect-proxy' })).toEqual([['dc1', 'page-proxy']])
})

test('settings of autopilot that an agent sends as false or 0 do not get their defaults', async () => {
  const Config = {
    CleanupDeadServers: false,
    MaxTrailingLogs: 0,
    LastContactThreshold: 3e9,
    ServerStabilizationTime: 0,
  }
  await call('Operator.AutopilotSetConfiguration', { Config })
  expect((await call('Operator.AutopilotGetConfiguration', {})).result).toMatchObject(Config)
})
