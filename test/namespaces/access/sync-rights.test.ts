import { beforeEach, expect, test } from 'vitest'
import { controlIn } from '../../../src/namespaces/access/control-in.ts'
import { syncHeader } from '../../../src/ports/agent-sync.ts'
import { tokens } from '../../support/access-control.ts'
import { ask, registryWorld } from '../../support/api-world.ts'

const { access } = tokens({
  admin: 'namespace "dev" { node_prefix "" { policy = "write" } service_prefix "" { policy = "write" } }',
  host: 'node "own" { policy = "write" } node "OTHER" { policy = "write" } node_prefix "" { policy = "read" } service_prefix "" { policy = "write" }',
  app: 'namespace "dev" { service "secret" { policy = "write" } }',
})
let world: ReturnType<typeof registryWorld>
const send = (token: string, line: string, body: object | undefined, isSync: boolean) =>
  ask(world.api, line, {
    body: body ?? '',
    headers: { 'x-consul-token': token, ...(isSync && { [syncHeader]: '1' }) },
  })
const [Address, Service, Check] = [
  '10.0.0.1',
  { Service: 'secret' },
  { Name: 'c', CheckID: 'c', ServiceID: 'secret' },
]

beforeEach(async () => {
  world = registryWorld({}, controlIn(access, 'dev'))
  for (const Node of ['own', 'other'])
    await send('admin', 'PUT /v1/catalog/register', { Node, Address, Service, Check }, false)
})

test.for([
  ['host', 'catalog/node-services/own', true, false],
  ['host', 'health/node/own', true, false],
  ['host', 'catalog/node-services/other', false, false],
  ['host', 'catalog/node-services/OTHER', false, false],
  ['host', 'health/node/OTHER', false, false],
  ['host', 'catalog/node/own', false, false],
  ['host', 'catalog/services', false, false],
  ['admin', 'health/node/own', true, true],
] as const)('%s reads %s in a sync: %s, and otherwise: %s', async ([token, path, ...expected]) => {
  const sees = async (isSync: boolean) =>
    (await send(token, `GET /v1/${path}`, undefined, isSync)).text.includes('secret')
  expect([await sees(true), await sees(false)]).toEqual(expected)
})

test.for([
  ['host', 'register', { Node: 'own', Address: '10.0.0.2' }, 403, 200],
  ['host', 'register?results', { Node: 'own', SkipNodeUpdate: true, Check }, 403, 200],
  ['host', 'deregister', { Node: 'own', ServiceID: 'secret' }, 403, 200],
  ['host', 'register', { Node: 'own', Address, Service: { Service: 'own' } }, 403, 403],
  ['host', 'deregister', { Node: 'other' }, 403, 403],
  ['host', 'deregister', { Node: 'OTHER' }, 403, 403],
  ['host', 'override', { Node: 'own', Maintenance: 'a' }, 403, 403],
  ['app', 'register', { Node: 'own', Address, Service }, 200, 200],
  ['app', 'deregister', { Node: 'own' }, 403, 403],
] as const)('%s sends %s %j: %i, and in a sync %i', async ([token, path, body, ...expected]) => {
  const status = async (isSync: boolean) =>
    (await send(token, `PUT /v1/catalog/${path}`, body, isSync)).status
  expect([await status(false), await status(true)]).toEqual(expected)
})
