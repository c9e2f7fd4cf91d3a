/** Which writes make the leader tell the agent of a node. */
import { expect, test } from 'vitest'
import { ask, registryWorld } from '../support/api-world.ts'

const Node = 'n1'
const service = (ID: string, Port = 1): object => ({
  Node,
  Address: '10.0.0.1',
  Service: { ID, Service: 'web', Port },
})
const inTransaction = (Verb: string, ID: string): object => [
  { Service: { Verb, Node, Service: { ID, Service: 'web' } } },
]

test.each([
  ['a program removes a service', 'catalog/deregister', { Node, ServiceID: 'web' }, 'n2', [Node]],
  ['a program removes the node', 'catalog/deregister', { Node }, 'n2', [Node]],
  ['a program replaces a service', 'catalog/register', service('web', 2), 'n2', [Node]],
  ['a program repeats a registration', 'catalog/register', service('web'), 'n2', []],
  ['a program removes what is not there', 'catalog/deregister', { Node, CheckID: 'gone' }, 'n2', []],
  ['a program adds a service', 'catalog/register', service('other'), 'n2', []],
  ['the agent removes a service', 'catalog/deregister', { Node, ServiceID: 'web' }, '', []],
  ['the agent replaces a service', 'catalog/register', service('web', 2), '', []],
  ['a transaction removes a service', 'txn', inTransaction('delete', 'web'), '', [Node]],
  ['a transaction replaces a service', 'txn', inTransaction('set', 'web'), '', [Node]],
  ['a transaction adds a service', 'txn', inTransaction('set', 'other'), '', []],
])('%s', async (_, path, body, receiver, expected) => {
  const { api, registry } = registryWorld()
  await ask(api, 'PUT /v1/catalog/register', { body: service('web') })
  const { status } = await ask(api, `PUT /v1/${path}`, { body, headers: { 'x-proconsul-node': receiver } })
  expect([status, registry.foreignChanges]).toEqual([200, expected])
})
