/** What a registration without `NodeMeta` does to a node's metadata. */
import { expect, test } from 'vitest'
import { ask, registryWorld } from '../support/api-world.ts'

const external = { NodeMeta: { 'external-node': 'true' } }
const custom = { NodeMeta: { monitored: 'yes' } }
const probed = { Check: { Name: 'port', Definition: { TCP: '10.1.4.2:1' } } }
const ofAgent = { Check: { CheckID: 'serfHealth', Name: 'alive' } }

test.each<[string, { NodeMeta: object }, object, boolean]>([
  ['an external node keeps it', external, {}, true],
  ['also if a Go client sends null', external, { NodeMeta: null }, true],
  ['a node with a probed check keeps its own marker', { ...custom, ...probed }, {}, true],
  ['also if that check comes only now', custom, probed, true],
  ['an empty object removes it', external, { NodeMeta: {} }, false],
  ['any other node loses it, as in Consul', custom, {}, false],
  ["so does an agent's node", { ...external, ...ofAgent }, {}, false],
])('%s', async (_case, first, second, isKept) => {
  const { api, registry } = registryWorld()
  for (const more of [first, { Service: { Service: 'second' }, ...second }]) {
    const body = { Node: 'db', Address: '10.1.4.2', ...more }
    expect((await ask(api, 'PUT /v1/catalog/register', { body })).status).toBe(200)
  }
  expect(registry.state.catalog.nodeRecord('db')?.meta ?? {}).toEqual(isKept ? first.NodeMeta : {})
})
