/** What the headline of the overview says, and whom conditions concern. */
import { join } from 'node:path'
import { expect, test } from 'vitest'

type Rows = readonly object[]

const load = (file: string): Promise<unknown> => import(join(import.meta.dirname, '../../ui', file))
const { verdictOf } = (await load('overview/verdict.ts')) as {
  verdictOf: (facts: object) => { kind: string; state: string; count: number }
}
const { clusterNodes } = (await load('catalog/cluster-nodes.ts')) as {
  clusterNodes: (nodes: Rows, failing: Rows, members: Rows) => Rows
}
const { listedServices } = (await load('catalog/listed.ts')) as {
  listedServices: (summaries: Rows, timelines: Rows, failing: Rows) => Rows
}
const { concerning, groupConditions, outdatedNodes, withEarlierOfClients } = (await load(
  'catalog/condition-groups.ts',
)) as {
  groupConditions: (rows: Rows) => Rows
  withEarlierOfClients: (rows: Rows, earlier: Rows) => Rows
  concerning: (groups: Rows, nodes: readonly string[]) => Rows
  outdatedNodes: (groups: Rows) => ReadonlySet<string>
}

const server = { ID: 's', Node: 's', Leader: true, Voter: true }
const gone = listedServices([], [{ ServiceName: 'shop', State: 'gone' }], [])

function verdict(facts: object, conditions: Rows = []): string {
  const { kind, state, count } = verdictOf({
    cluster: { Servers: [server] },
    nodes: clusterNodes([{ ID: 's', Node: 's' }], [], []),
    services: [],
    failing: [],
    conditions: groupConditions(conditions),
    ...facts,
  })
  return [kind, state, count].filter(Boolean).join(' ')
}

const ofServer = { Node: 's', Nodes: ['s'], Count: 1 }
const ofClients = {
  Node: 'a',
  Code: 'files-full',
  Message: 'full',
  Role: 'client',
  Count: 140,
  Nodes: ['a', 'b'],
}
const outdated = (Node: string, Affected: string[]) => ({
  Node,
  Code: 'health-outdated',
  Message: 'old',
  Affected,
})

test.each([
  [{}, 'all-is-well passing'],
  [{ services: gone }, 'failures critical'],
  [{ cluster: { Servers: [{ ...server, Leader: false }] }, services: gone }, 'no-leader critical'],
  [{ cluster: { Servers: [] } }, 'no-leader critical'],
  [{ cluster: { Servers: [server, { ID: 't', Node: 't', Voter: true }] } }, 'servers-down critical 1'],
  [{ isOutdated: true, services: gone }, 'unknown warning'],
  [{ gap: 'failed' }, 'unknown warning'],
  [{ gap: 'failed', services: gone }, 'failures critical'],
  [{ gap: 'pending' }, 'pending starting'],
  [{ cluster: undefined, isPartial: true }, 'visible-is-well passing'],
])('all is well only if that is known: %j', (facts, expected) => expect(verdict(facts)).toBe(expected))

test.each([
  [[ofClients], 'agents-in-trouble warning 140'],
  [[{ ...ofClients, Severity: 'notice' }], 'all-is-well passing'],
  [[ofClients, outdated('s', ['a'])], 'health-outdated warning'],
  [[{ ...ofServer, Code: 'disk-low', Message: 'low', Severity: 'action' }], 'servers-in-trouble warning 1'],
  [[{ ...ofServer, Code: 'notifications-failing', Message: '500' }], 'notifications warning'],
  [[{ Node: 's', Code: 'peering-down', Message: 'down', Peer: 'east' }], 'peerings warning'],
  [[{ ...ofServer, Code: 'peering-port-closed', Message: 'busy' }], 'servers-in-trouble warning 1'],
])('a condition that needs action replaces "All is well": %j', (rows, expected) =>
  expect(verdict({}, rows)).toBe(expected),
)

test.each<[string, object, string]>([
  ['alone', {}, 'shared-down critical 1'],
  ['beside a local outage', { services: gone }, 'failures critical'],
  ['beside an outage elsewhere', { otherNamespaces: [{ DownServices: 1 }] }, 'shared-down critical 1'],
  [
    'in dev, while production is down',
    { otherNamespaces: [{ DownServices: 1, Production: true }] },
    'production-outage critical 1',
  ],
  [
    'in production, while another is down',
    { isProduction: true, otherNamespaces: [{ DownServices: 1, Production: true }] },
    'shared-down critical 1',
  ],
])('a shared name without instances is an outage, %s', (_, facts, expected) => {
  const conditions = [{ Node: 's', Code: 'peering-down', Peer: 'ns-infra' }]
  expect(verdict({ sharedDown: [{ Name: 'mail' }], ...facts }, conditions)).toBe(expected)
})

test('the condition of a peering concerns its peers, and not the leader that reports it', () => {
  const groups = groupConditions(['east', 'west'].map((Peer) => ({ Node: 's', Code: 'peering-down', Peer })))
  expect(groups).toMatchObject([{ peers: [{ name: 'east' }, { name: 'west' }] }])
  expect(concerning(groups, ['s'])).toEqual([])
})

test('servers and clients with one code are one group, and a node gets only its own message', () => {
  const groups = groupConditions([ofClients, { ...ofServer, Code: 'files-full', Message: 'also full' }])
  expect(groups).toMatchObject([{ count: 141, nodes: ['a', 'b', 's'] }])
  expect(concerning(groups, ['B'])).toMatchObject([{ count: 1, nodes: ['b'], messages: [] }])
  expect(concerning(groups, ['c'])).toEqual([])
})

test('an old health concerns the nodes that any server names, and not those servers', () => {
  const groups = groupConditions([outdated('s', ['a']), outdated('t', ['a', 'b']), ofClients])
  expect([...outdatedNodes(groups)]).toEqual(['a', 'b'])
  expect(concerning(groups, ['s'])).toEqual([])
})

test('an incomplete answer ends the conditions of servers, but none of client agents', () => {
  const diskFull = { ...ofServer, Code: 'disk-full', Role: 'server' }
  const newer = { ...ofClients, Count: 1 }
  expect(withEarlierOfClients([], [diskFull, ofClients])).toEqual([ofClients])
  expect(withEarlierOfClients([newer], [ofClients])).toEqual([newer])
})
