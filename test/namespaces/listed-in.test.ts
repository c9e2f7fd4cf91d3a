import { expect, test } from 'vitest'
import { NodeCatalog } from '../../src/agent/local/sync/node-catalog.ts'
import { aNode } from '../state/builders.ts'
import { tokens } from '../support/access-control.ts'
import { ask, registryWorld } from '../support/api-world.ts'
import { LocalRegistry } from '../support/local-registry.ts'

const { access } = tokens({
  host: 'node_prefix "" { policy = "write" }',
  reader: 'node_prefix "" { policy = "read" }',
})

// After a restore, the leader may fail before it has asked the agent to sync.
test.for([
  ['host', [['dev', 'prod']]],
  ['reader', []],
] as const)('without a ticket, the sync of a %s learns that its node is in %j', async ([token, expected]) => {
  const { api, registry, clock } = registryWorld({}, access)
  const [node, joined] = [aNode({ id: 'id', meta: { 'consul-network-segment': '' } }), new LocalRegistry()]
  const external = new LocalRegistry()
  await external.write({
    type: 'register',
    node: aNode(),
    skipNodeUpdate: false,
    service: undefined,
    checks: [],
  })
  await joined.write({ type: 'register', node, skipNodeUpdate: false, service: undefined, checks: [] })
  registry.namespaces.others = () =>
    new Map(Object.entries({ beta: new LocalRegistry(), dev: joined, external, prod: joined }))
  const heard: unknown[] = []
  await new NodeCatalog({
    clock,
    node,
    datacenter: 'dc1',
    processSecret: '',
    catalog: ({ path, query, headers }) =>
      ask(api, `GET ${path}?${query}`, { headers: { ...headers, 'x-consul-token': token } }),
    onListedIn: (names) => heard.push(names),
  }).read()
  expect(heard).toEqual(expected)
})
