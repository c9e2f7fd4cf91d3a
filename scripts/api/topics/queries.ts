import { preparedQuery } from '../../../src/features/queries/record.ts'
import { exchanged, unsupported } from '../from-record.ts'
import { inNamespace, created, operation, readFacts, type Topic } from '../operation.ts'
import { about, flag, integer, list, model, object, text } from '../schema.ts'
import { instance, near, seesInstances } from '../schemas/catalog.ts'

const query = exchanged('PreparedQuery', 'A stored search for instances.', preparedQuery, {
  ID: 'Set by the servers, like the indexes. Leave it out when you create a query.',
  Name: 'A unique name to execute it by, also in DNS as `NAME.query.consul`. For a template, the prefix of such names.',
  Session: 'Deletes the query when this session ends. A query that has no name and is no template needs one.',
  Token: "The secret of a token to search with, instead of the caller's. Reading it needs `acl:write`.",
  Template: 'Makes it serve [many names](../dns.md#one-query-for-many-names).',
  Type: '`name_prefix_match` for a template.',
  Regexp: 'Its groups can be used in `Service`, as `${match(1)}`.',
  RemoveEmptyTags: 'Drops tags that expand to nothing.',
  Service: 'What to search for. Every query needs it.',
  'Service.Service': text("The service's name."),
  Failover:
    'Where else to search if this datacenter has no healthy instance. The first datacenter that has one answers. Unknown and unreachable ones are skipped.',
  NearestN: 'First tries this many other datacenters, the nearest first.',
  Datacenters: 'Then tries these, in order.',
  Targets: 'Datacenters and peers to try in order, instead of `NearestN` and `Datacenters`.',
  Datacenter: 'The name of a datacenter.',
  OnlyPassing: 'Also excludes instances with a warning. Critical ones are excluded anyway.',
  IgnoreCheckIDs: 'Checks that do not count.',
  Near: "Sorts by the distance to this node, to `_agent`, or to `_ip`, the client's node. Default: random order.",
  Tags: 'Tags that an instance must have. `!tag` excludes one.',
  NodeMeta: 'Metadata that its node must have.',
  ServiceMeta: 'Metadata that it must have.',
  Connect: "Finds the service's proxies and native instances.",
  DNS: 'For DNS answers.',
  TTL: 'Such as `10s`.',
  'Service.Peer?': text(
    'Searches the imports from this [peer](../peering.md) instead of the local instances. Not with `Connect`.',
  ),
  'Service.SamenessGroup?': text(unsupported),
  'Service.Failover.Targets.Peer?': text(
    'The name of a peer, instead of `Datacenter`. Peers that are `FAILING` are tried last.',
  ),
})

const result = model('QueryResult', 'The instances that a query found.', {
  Service: "The service's name.",
  Nodes: list(instance, 'Empty if no reachable datacenter has a healthy instance.'),
  DNS: object({ TTL: 'As in the query.' }, 'For DNS answers.'),
  Datacenter: 'Where they were found. Empty if that is a peer.',
  Failovers: integer('How many other datacenters and peers were tried.'),
  PeerName: 'The peer in which they were found, or empty.',
  ...readFacts,
  ...inNamespace,
})

const needs = '`query:write` on its name, if it has one'
const byId = { id: "The query's ID. Its name does not work here." }
const byName = { query: "The query's name or ID." }
const replies = { 404: 'There is no such query.' }

export const queries: Topic = {
  name: 'queries',
  title: 'Prepared queries',
  introduction:
    'A [prepared query](../dns.md#prepared-queries) is a lookup that is stored under a name. It can fail over to other [datacenters](../datacenters.md), whose servers must have [joined over the WAN](agent.md#join-a-cluster). Create it in the datacenter where clients execute it.',
  operations: [
    operation('createQuery', 'POST /v1/query', 'Create a query', {
      needs,
      body: query,
      returns: created,
      examples: [
        {
          body: {
            Name: 'shop',
            Service: { Service: 'shop', OnlyPassing: true, Failover: { Datacenters: ['dc2', 'dc3'] } },
          },
        },
      ],
    }),
    operation('executeQuery', 'GET /v1/query/{query}/execute', 'Execute a query', {
      needs: seesInstances,
      read: 'modes',
      parameters: {
        ...byName,
        ...near,
        'limit?': integer('The most instances to return.'),
        'connect?': flag('Acts like `Service.Connect`.'),
      },
      returns: result,
      replies,
      examples: [{ target: '/v1/query/shop/execute?limit=3' }],
    }),
    operation('explainQuery', 'GET /v1/query/{query}/explain', 'Show the query that a name selects', {
      needs: '`query:read`',
      read: 'modes',
      parameters: byName,
      returns: object(
        { Query: about(query, 'With the variables of a template expanded.'), ...readFacts },
        'The query.',
      ),
      replies,
    }),
    operation('listQueries', 'GET /v1/query', 'List queries', {
      needs: '`query:read`, or `acl:write` for queries without a name; others are left out',
      read: 'blocking',
      returns: list(query, 'The queries.'),
    }),
    operation('readQuery', 'GET /v1/query/{id}', 'Read a query', {
      needs: '`query:read` on its name, if it has one',
      read: 'blocking',
      parameters: byId,
      returns: list(query, 'One item.'),
      replies,
    }),
    operation('updateQuery', 'PUT /v1/query/{id}', 'Replace a query', {
      needs,
      parameters: byId,
      body: query,
    }),
    operation('deleteQuery', 'DELETE /v1/query/{id}', 'Delete a query', { needs, parameters: byId }),
  ],
}
