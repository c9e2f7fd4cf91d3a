import { coordinate as coordinateRecord } from '../../../src/records/coordinate.ts'
import { returned } from '../from-record.ts'
import { inNamespace, done, filter, operation, present, type Topic } from '../operation.ts'
import {
  about,
  choice,
  flag,
  integer,
  labels,
  list,
  map,
  membersOf,
  model,
  object,
  optional,
  orNull,
  texts,
  time,
  writable,
} from '../schema.ts'
import {
  checkInput,
  ending,
  locality,
  merged,
  near,
  node,
  nodeMeta,
  ofNode,
  ofService,
  peer,
  peerState,
  registered,
  seesInstances,
  seesNodes,
  service,
  serviceInput,
  sharedName,
  sharedNamesInList,
  local,
  tag,
} from '../schemas/catalog.ts'

const prefixed = Object.entries(
  membersOf(service, 'Service', 'Namespace', 'Locality', 'PeerName', 'CreateIndex', 'ModifyIndex'),
).map(([name, each]) => [`Service${name}`, each])
const catalogService = model('CatalogService', 'An instance with its node, without health.', {
  ...membersOf(node, 'Meta'),
  NodeMeta: orNull(labels("The node's metadata.")),
  ServiceName: "The service's name.",
  ...Object.fromEntries(prefixed),
  ServiceLocality: orNull(about(locality, 'Region and zone.')),
  ...inNamespace,
})

const consumer = model('Consumer', 'A client that has read a service or key in the last 24 hours.', {
  Node: 'The agent that it asked, if that is known.',
  Address: "The client's address.",
  AccessorID: 'Its token. Empty without ACLs.',
  Via: choice(
    ['http', 'stream', 'dns', 'watch', 'xds', 'agent', 'share', 'export'],
    'How it reads. `agent` is an unknown client of an agent that does not report its readers. With `?peers`, `share` is a namespace that has the service as a shared name, and `export` any other peer that gets it.',
  ),
  LastSeen: time('Its last read.'),
  Watching: flag('It has a blocking query or a stream open.'),
  ...optional({
    Caller: 'With `xds`: the service that it acts for.',
    Peer: 'With `share` and `export`: the name of the peering.',
    PeerNamespace: 'The namespace behind that peering, if it is in this datacenter.',
    Query: 'The prepared query that it used.',
    Service: 'The missing service that it asked for.',
    Prefix: 'The prefix through which it read the key.',
    Index: integer('For a key: the index of its last response.'),
    UpToDate: flag('For a key: it has the current version.'),
  }),
})
const consumers = {
  read: 'modes',
  returns: list(consumer, 'The most recent first.'),
  headers: {
    'X-Proconsul-Incomplete': '`true` if there may be further consumers.',
    'X-Proconsul-Agents-Unreached': 'How many agents did not answer.',
  },
} as const

export const coordinate = returned(
  'Coordinate',
  'A position from which round-trip times are estimated, in seconds.',
  coordinateRecord,
  {
    Vec: 'Eight dimensions.',
    Error: 'The uncertainty.',
    Adjustment: 'A correction that is added to each distance.',
    Height: "The delay of the node's own link.",
  },
)
const nodeCoordinate = model('NodeCoordinate', 'The network coordinate of a node.', {
  Node: "The node's name.",
  'Segment?': 'Always empty.',
  Coord: about(coordinate, 'Its position.'),
})
const segment = { 'segment?': 'Only the empty segment exists.' }
const disabled = { 401: 'Coordinates are disabled.' }

const reading = { needs: seesInstances, read: 'blocking' } as const
const instances = {
  ...reading,
  parameters: { ...ofService, ...tag, ...nodeMeta, ...near, ...filter, ...merged },
  returns: list(catalogService, 'Healthy or not.'),
}

export const catalog: Topic = {
  name: 'catalog',
  title: 'Catalog',
  introduction:
    'Everything that is registered in a datacenter. Write here only for [hosts without an agent](../services.md#hosts-without-an-agent), because an agent undoes changes to its own node.',
  operations: [
    operation('listDatacenters', 'GET /v1/catalog/datacenters', 'List datacenters', {
      returns: texts('The nearest first.'),
    }),
    operation('listNodes', 'GET /v1/catalog/nodes', 'List nodes', {
      ...reading,
      needs: seesNodes,
      parameters: { ...nodeMeta, ...near, ...filter },
      returns: list(node, 'The nodes.'),
    }),
    operation('listServices', 'GET /v1/catalog/services', 'List services', {
      ...reading,
      details: sharedNamesInList,
      parameters: { ...nodeMeta, ...filter, ...peer, ...local },
      headers: peerState,
      returns: map(texts(), 'The tags of all instances, by service.'),
    }),
    operation(
      'listCatalogInstances',
      'GET /v1/catalog/service/{service}',
      'List the instances of a service',
      {
        ...instances,
        details: sharedName,
        parameters: { ...instances.parameters, ...peer },
        headers: peerState,
      },
    ),
    operation(
      'listCatalogProxies',
      'GET /v1/catalog/connect/{service}',
      'List the proxies of a service',
      instances,
    ),
    operation('readNode', 'GET /v1/catalog/node/{node}', 'Read a node', {
      ...reading,
      parameters: { ...ofNode, ...registered, ...filter, ...peer },
      headers: peerState,
      returns: orNull(
        object(
          { Node: about(node, 'The node.'), Services: map(service, 'Its instances, by ID.') },
          'Null for an unknown node.',
        ),
      ),
    }),
    operation('listNodeServices', 'GET /v1/catalog/node-services/{node}', 'List the instances on a node', {
      ...reading,
      parameters: { ...ofNode, ...registered, ...filter, ...merged },
      returns: object(
        {
          Node: orNull(about(node, 'Null for an unknown node.')),
          Services: orNull(list(service, 'Its instances.')),
        },
        'The node with its instances.',
      ),
    }),
    operation('registerInCatalog', 'PUT /v1/catalog/register', 'Register a node, instance or check', {
      needs:
        '`node:write` to create or change the node or its checks, and `service:write` for an instance or its checks',
      returns: done,
      body: model(
        'CatalogRegistration',
        'A node, with an instance and checks to create or replace on it. It needs an `Address` unless `SkipNodeUpdate` is set.',
        optional(
          {
            ...writable(node, 'Meta', 'PeerName'),
            NodeMeta: labels("The node's metadata."),
            SkipNodeUpdate: flag('Leaves an existing node as it is.'),
            Service: about(serviceInput, 'An instance. It needs `Service`.'),
            Check: about(checkInput, 'One check.'),
            Checks: list(checkInput, 'Several checks.'),
            ...inNamespace,
          },
          'Node',
        ),
      ),
      examples: [{ body: { Node: 'db-1', Address: '192.0.2.7', Service: { Service: 'db', Port: 5432 } } }],
    }),
    operation('deregisterFromCatalog', 'PUT /v1/catalog/deregister', 'Remove a node, instance or check', {
      details: 'With `Node` alone, it removes the node and everything on it.',
      needs: '`node:write`, or `service:write` for an instance or its check',
      parameters: {
        ...ending,
        'max-create-index?': integer('Spares an instance or check that was created after this index.'),
      },
      body: object({
        Node: "The node's name.",
        'ServiceID?': 'Removes this instance and its checks.',
        'CheckID?': 'Removes this check.',
        'Datacenter?': "Default: the agent's.",
        ...inNamespace,
      }),
      returns: flag('`false` if `max-create-index` spared it.'),
      examples: [{ body: { Node: 'db-1' } }],
    }),
    operation('listConsumers', 'GET /v1/catalog/consumers/{service}', 'List who reads a service', {
      ...consumers,
      parameters: {
        ...ofService,
        ...filter,
        'peers?': present('Also lists the namespaces and peers that get the service.'),
      },
    }),
    operation('listKeyConsumers', 'GET /v1/catalog/key-consumers/{key}', 'List who reads a key', {
      ...consumers,
      parameters: {
        key: 'The key.',
        'nodes-of?': texts('Services whose nodes `X-Proconsul-Nodes-Missing` reports on.'),
        ...filter,
      },
      headers: {
        ...consumers.headers,
        'X-Proconsul-Nodes-Missing':
          'Up to 20 of these nodes whose readers may be missing, percent-encoded and separated by commas. Absent if any may be.',
      },
    }),
    operation(
      'listMissingServices',
      'GET /v1/catalog/missing-services',
      'List who asks for missing services',
      { ...consumers, needs: seesInstances, parameters: filter },
    ),
    operation(
      'listServerCoordinates',
      'GET /v1/coordinate/datacenters',
      'List the WAN coordinates of servers',
      {
        returns: list(
          object({
            Datacenter: 'Its name.',
            AreaID: 'Always `wan`.',
            Coordinates: list(nodeCoordinate, 'Its servers.'),
          }),
          'One item for each datacenter.',
        ),
        replies: disabled,
      },
    ),
    operation('listCoordinates', 'GET /v1/coordinate/nodes', 'List the coordinates of nodes', {
      ...reading,
      needs: seesNodes,
      parameters: segment,
      returns: list(nodeCoordinate, 'One for each node that has one.'),
      replies: disabled,
    }),
    operation('readCoordinate', 'GET /v1/coordinate/node/{node}', 'Read the coordinate of a node', {
      read: 'blocking',
      parameters: { ...ofNode, ...segment },
      returns: list(nodeCoordinate, 'One item.'),
      replies: { ...disabled, 404: { description: 'The node has none.', content: {} } },
    }),
    operation('updateCoordinate', 'PUT /v1/coordinate/update', 'Set the coordinate of a node', {
      details: 'Agents do this themselves. The leader stores updates in batches.',
      needs: '`node:write`',
      body: nodeCoordinate,
      replies: disabled,
    }),
  ],
}
