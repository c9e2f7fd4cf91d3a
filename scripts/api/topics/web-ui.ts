import { filter, operation, present, type Topic } from '../operation.ts'
import {
  about,
  choice,
  either,
  flag,
  freeForm,
  integer,
  labels,
  list,
  membersOf,
  model,
  object,
  optional,
  orNull,
  texts,
  time,
} from '../schema.ts'
import { check, node, ofNode, seesInstances, seesNodes, service } from '../schemas/catalog.ts'
import { serviceStates } from './history.ts'
import { beginning, change, search, trafficChange } from './history.ts'
import { author } from './keys.ts'
import { wasHeld } from './keys.ts'

const hiddenParts = ['instances', 'proxies'] as const
const counts = {
  passing: integer('All checks pass.'),
  warning: integer('A check warns.'),
  critical: integer('A check fails.'),
}

const summary = model('ServiceSummary', 'A service with the totals of its instances.', {
  Name: 'Its name.',
  'Kind?': 'For a proxy or gateway.',
  Datacenter: 'Its datacenter.',
  Tags: texts('The tags of all instances.'),
  Nodes: texts('Where they run.'),
  ExternalSources: orNull(texts('The values of their metadata `external-source`.')),
  InstanceCount: integer('Their number.'),
  ChecksPassing: integer('Passing checks.'),
  ChecksWarning: integer('Checks that warn.'),
  ChecksCritical: integer('Critical checks.'),
  ...optional({
    FirstID: 'With `search`: the first matching instance.',
    InstanceHealth: object(counts, 'With `health`: the number of instances by status.'),
    ProxyFor: "With `health`: a proxy's service.",
    Hidden: choice(hiddenParts, 'With `health`: the token may not see all of these.'),
    InstancesProtected: integer('Failing instances that protection keeps in use.'),
  }),
  GatewayConfig: freeForm('Facts about a gateway.'),
  TransparentProxy: flag('Whether its proxies are transparent.'),
  ConnectNative: flag('It speaks mutual TLS itself.'),
  ConnectedWithProxy: flag('It has a sidecar.'),
  ConnectedWithGateway: flag('A gateway serves it.'),
})
const nodeDetails = model('NodeDetails', 'A node with everything on it.', {
  ...membersOf(node, 'Datacenter', 'CreateIndex', 'ModifyIndex'),
  Services: list(service, 'Its instances.'),
  Checks: list(check, 'Its checks and theirs.'),
})

const vertexHealth = model('VertexHealth', 'The number of instances by status.', {
  ...counts,
  starting: integer('New, and not yet healthy.'),
  maintenance: integer('In maintenance.'),
  'Reason?': 'The name and output of the worst check.',
})
const serviceVertex = model('ServiceVertex', 'A service in the graph.', {
  ID: 'What edges refer to.',
  Name: 'Its name.',
  Kind: "A gateway's kind, or empty.",
  ...optional({
    Datacenter: 'Only for another datacenter.',
    State: choice([...serviceStates, 'absent'], 'Missing if its instances are remote or hidden.'),
    Instances: about(vertexHealth, 'Its instances.'),
    Proxies: about(vertexHealth, 'Its sidecars.'),
    Hidden: choice(hiddenParts, 'The token may not see all of these.'),
    Meta: labels(
      'The metadata that most of its instances share, with values of up to 64 characters. Only in the whole graph.',
    ),
  }),
})
const hostsVertex = model('HostsVertex', 'Readers that cannot be attributed to one service.', {
  ID: 'What edges refer to.',
  Kind: choice(['hosts'], 'Tells it from a service.'),
  Count: integer('Their number.'),
  Hosts: texts('The first few nodes or addresses.'),
  Candidates: texts('The first few services there.'),
})
const edge = model('Edge', 'One vertex calls another.', {
  From: 'The caller.',
  To: 'The called service.',
  Evidence: list(
    choice(['upstream', 'failover', 'gateway', 'xds', 'token', 'address', 'host', 'intention']),
    'How the call is known.',
  ),
  'Through?': texts('The names that the caller asks for, if they are redirected.'),
  'Verdict?': choice(['allow', 'deny', 'by-request', 'unknown'], 'For a call through the mesh.'),
  'Intention?': about(
    object({ Source: 'A service, or `*`.', Destination: 'A service, or `*`.' }),
    'The intention that denies the call. Missing if the default policy does.',
  ),
  'Optional?': flag('The caller [may work without it](../monitoring.md#service-states).'),
})
const graph = model('Graph', 'Which service [calls which](../monitoring.md#who-calls-whom).', {
  Vertices: list(either([serviceVertex, hostsVertex]), 'Services and hosts.'),
  Edges: list(edge, 'Calls.'),
  Truncated: flag('There are more edges than fit.'),
})

const condition = model(
  'Condition',
  'A [condition](../conditions.md) of one server, or of all client agents that have it.',
  {
    Node: 'The first agent.',
    Code: 'Its code.',
    Message: "That agent's message.",
    Severity: choice(['action', 'notice'], 'Whether somebody must act.'),
    Role: choice(['server', 'client'], 'The kind of agent.'),
    Count: integer('The number of agents.'),
    Nodes: texts('The first 100.'),
    'Affected?': texts('Other nodes that it concerns.'),
    'Peer?': 'With `peering:read`: the peering that it concerns.',
    'Namespace?': "That peering's namespace, unless it is `default`.",
  },
)
const raftEvent = model('RaftEvent', 'Something that happened to a server.', {
  At: time('When.'),
  AgeMs: integer('How long ago.'),
  Kind: choice(['leadership', 'vote', 'configuration', 'snapshot'], 'It decides which other fields are set.'),
  ...optional({
    Term: integer('The term.'),
    Role: "The server's new role.",
    Leader: "The leader's ID, or empty.",
    Candidate: 'Whom it voted for.',
    Servers: list(
      object({ ID: 'Its ID.', Address: 'Its address.', Voter: flag('Whether it votes.') }),
      'The new members.',
    ),
    Index: integer("The snapshot's index."),
    Bytes: integer('Its size.'),
  }),
})
const happened = { Index: integer('The index of the write.'), Time: time('When.') }
const keyEdit = model('KeyEdit', 'A write to a key.', {
  ...happened,
  Key: 'The key.',
  Kind: choice(['created', 'changed', 'deleted'], 'Its effect.'),
  'Author?': about(author, 'Needs `key:write` or `acl:read`.'),
  ...wasHeld,
})
const folderEntry = model('FolderEntry', 'A key or subfolder.', {
  Key: 'Its name.',
  Keys: integer('The number of keys.'),
  Bytes: integer('The size of their values.'),
  Locks: integer('How many are locked.'),
  'Time?': time('The last known write.'),
})
const alertMessage = model('AlertMessage', 'What one watch has reported, in the default wording.', {
  Watch: 'Its name.',
  Title: 'One line.',
  Text: 'The details, in at most 2,000 bytes.',
  Pending: flag('A message about it is still queued.'),
})
const openAlert = model('OpenAlert', 'A reported failure that has not recovered.', {
  Kind: choice(['service', 'node', 'condition'], 'What has failed.'),
  Name: "Its name, or the condition's code.",
  'Peer?': 'The peering that a condition concerns.',
  Status: choice(['warning', 'critical'], 'The worst that was reported.'),
  Since: time('When the oldest of its open failures began.'),
  Messages: list(alertMessage, 'One for each watch.'),
})
const loginChoice = model('LoginChoice', 'An auth method for people.', {
  Name: 'Its name.',
  DisplayName: 'Its label.',
  Kind: 'Always `no-icon`.',
  Datacenter: 'Where to log in.',
  TokenLocality: '`local` or `global`.',
})
const asked = {
  Resource: 'Such as `key`.',
  Access: 'Such as `read`.',
  'Segment?': 'The name that it applies to.',
  'Namespace?': 'The namespace that it applies in, if that is not `default`.',
}

const denial = model('Denial', 'A permission that a token lacked.', {
  AccessorID: 'The token. With `unknown`, it does not exist, and the permission may be empty.',
  'Description?': 'That of the token, or the user who logged in.',
  ...asked,
  'Prefix?': flag('It was needed for all names that begin with `Segment`.'),
  'Hidden?': flag('The caller may not read the name, so `Segment` is `<hidden>`.'),
  'Altered?': flag('The name was cut after 256 bytes, or a secret was removed from it.'),
  Result: choice(['refused', 'empty', 'trial'], 'What became of the requests. Trial mode allowed them.'),
  Count: integer('How often.'),
  LastSeen: time('The last time.'),
  Hosts: texts('The last five agents that received them, or `<hidden>`.'),
  'Command?': 'The command that would grant the permission, quoted for a shell.',
})

const importFields = {
  Name: 'Its name.',
  Instances: object(counts, 'Its imported instances. One without a check counts as passing.'),
  'Awaited?': flag('Its first message has not been stored yet, so lookups fail.'),
  'Hidden?': choice(['instances'], 'The token may not see all of these.'),
}
const peerSummary = model('PeerSummary', 'A peering with the health of its imports.', {
  Name: 'Our name for the peer.',
  'Namespace?':
    'The namespace behind it, if that is in this datacenter. Unless `Name` has it, it needs `peering:read`.',
  State: choice(
    ['PENDING', 'ESTABLISHING', 'ACTIVE', 'FAILING', 'TERMINATED'],
    'Unless it is `ACTIVE`, the counts are the last known ones.',
  ),
  SharedNames: list(
    model('SharedName', 'A name that answers with the instances of a peer.', {
      ...importFields,
      LocalInstances: integer('The local instances of this name, which no lookup returns.'),
      LocalNodes: texts('The first 20 of their nodes.'),
    }),
    'Its shared names.',
  ),
  'Totals?': object(
    { Services: integer('The services with an instance.'), Instances: object(counts, 'Their instances.') },
    'With `totals`: the sums of its imports.',
  ),
  'Imports?': list(
    model('ImportSummary', 'An imported service.', importFields),
    'With `imports-of`: those with an instance, by name.',
  ),
})

const reading = { read: 'blocking', needs: seesInstances } as const
const readingKeys = { read: 'blocking', needs: 'as for listing keys' } as const
const incomplete = { 'X-Proconsul-Incomplete': '`true` if some agents are not covered.' }

export const webUi: Topic = {
  name: 'web-ui',
  title: 'Internal endpoints for web UIs',
  introduction:
    'The [web UI](../monitoring.md#the-web-ui) and similar tools use these endpoints. Applications should use the others.',
  operations: [
    operation('listServiceSummaries', 'GET /v1/internal/ui/services', 'Summarize all services', {
      ...reading,
      parameters: {
        'health?': present('Counts instances by status.'),
        'search?': 'Only instances whose names, addresses, tags or metadata contain all these words.',
        ...filter,
      },
      returns: list(summary, 'One item for each service.'),
    }),
    operation('listNodeDetails', 'GET /v1/internal/ui/nodes', 'List nodes with their contents', {
      ...reading,
      parameters: filter,
      returns: list(nodeDetails, 'The nodes.'),
    }),
    operation('readNodeDetails', 'GET /v1/internal/ui/node/{node}', 'Read a node with its contents', {
      ...reading,
      parameters: ofNode,
      returns: nodeDetails,
      replies: { 404: { description: 'There is no such node.', content: {} } },
    }),
    operation('readGraph', 'GET /v1/internal/ui/graph', 'Read the call graph', {
      ...reading,
      read: 'modes',
      parameters: {
        'service?': "Only this service's callers and dependencies.",
        'caller-failures?': present(
          'With `service`, also the calls of its callers that are denied or lead to a service that is not passing.',
        ),
        'failing?': present(
          'Only denied calls, and those from and to services that are not passing. Consumers may be up to five minutes old.',
        ),
      },
      returns: graph,
      headers: { ...incomplete, 'X-Proconsul-Poll-Ms': 'The least time to wait before asking again.' },
    }),
    operation('listElections', 'GET /v1/internal/ui/leaders', 'List elections', {
      ...reading,
      needs: seesNodes,
      returns: list(
        model('Election', 'A change of leader.', { ...happened, Node: 'The new leader.' }),
        'Newest first.',
      ),
    }),
    operation('listKeyEdits', 'GET /v1/internal/ui/key-changes', 'List recent writes to keys', {
      ...readingKeys,
      parameters: { 'limit?': integer('By default 100, and at most 10,000.'), 'search?': search },
      headers: beginning,
      returns: list(keyEdit, 'Newest first.'),
    }),
    operation(
      'listChangesBefore',
      'GET /v1/internal/ui/changes-before',
      'Find the changes before incidents',
      {
        read: 'modes',
        needs: 'as for reading what was changed; other items are left out',
        parameters: {
          'at?': texts('When the incidents began; up to 100 times.'),
          'name?': texts('The services and nodes that they concern; up to 100.'),
        },
        returns: object(
          {
            Health: list(change, 'Registrations and clean deregistrations.'),
            Traffic: list(trafficChange, 'Traffic changes.'),
            Keys: list(keyEdit, 'Writes to keys.'),
          },
          'Of each kind, the last 8 changes in the 15 minutes before each time, and the last 8 that mention each name.',
        ),
      },
    ),
    operation('readFolder', 'GET /v1/internal/ui/folder', 'Summarize a folder of keys', {
      ...readingKeys,
      parameters: { 'prefix?': 'The folder, with its final slash.' },
      returns: list(folderEntry, 'Its direct children.'),
    }),
    operation(
      'listNamespaceHealth',
      'GET /v1/internal/ui/namespaces',
      'Summarize the health of all namespaces',
      {
        read: 'modes',
        needs: seesInstances,
        returns: list(
          model('NamespaceSummary', 'What fails in a namespace, as far as the token may read it there.', {
            Name: 'Its name.',
            'Production?': flag('It is marked as production.'),
            'ServicesHidden?': flag(
              'The token sees no service there, and lacks the rights to tell that there is none.',
            ),
            'PartlyHidden?': flag('The token sees a service there without all its instances or sidecars.'),
            Services: integer('Its services, including those that are gone.'),
            FailingServices: integer('Those that are gone, down, flapping or degraded.'),
            DownServices: integer('Those of them without a healthy instance.'),
            Failing: list(
              object({
                Name: 'The service.',
                State: choice(serviceStates, 'Its state.'),
                'Shared?': flag('It is a shared name. Those count only while they are down.'),
              }),
              'The five most urgent.',
            ),
            FailingNodes: integer('Nodes that fail or flap, unless they are in maintenance.'),
            'OpenAlerts?': integer('With `operator:read`: the number of its open alerts.'),
          }),
          'Those in which the token has a right: `default`, and then the others by name.',
        ),
      },
    ),
    operation('listPeerHealth', 'GET /v1/internal/ui/peers', 'Summarize the imports of all peers', {
      read: 'modes',
      needs: seesInstances,
      parameters: {
        'totals?': present('Adds `Totals`.'),
        'imports-of?': 'Only this peer, with its `Imports`.',
      },
      returns: list(
        peerSummary,
        'By name. Without `peering:read`, only those of which the token sees a shared name or a requested import.',
      ),
    }),
    operation('listOpenAlerts', 'GET /v1/internal/ui/alerts', 'List open alerts', {
      ...reading,
      parameters: { 'count?': present('Leaves `Alerts` empty.') },
      returns: model(
        'OpenAlerts',
        'The open alerts of all watches, without those of services and nodes that the token may not read.',
        {
          Total: integer('How many the token may see.'),
          Alerts: list(openAlert, 'The first 1,000: critical ones first, and then the newest.'),
        },
      ),
    }),
    operation('listLoginChoices', 'GET /v1/internal/ui/oidc-auth-methods', 'List the ways to log in', {
      read: 'modes',
      returns: list(loginChoice, 'The usable OIDC methods.'),
    }),
    operation('listConditions', 'GET /v1/internal/conditions', 'List the conditions of all agents', {
      parameters: {
        'node?': 'Only those that concern this node.',
        'local?': present('Only those of the answering server.'),
      },
      returns: list(condition, 'Sorted by node.'),
      headers: incomplete,
    }),
    operation('listRaftEvents', 'GET /v1/internal/raft/timeline', "List a server's Raft events", {
      returns: list(raftEvent, 'As the answering server saw them.'),
    }),
    operation('listDenials', 'GET /v1/internal/acl/denials', 'List what ACLs have denied', {
      parameters: {
        'accessor?': 'Only those of this token, or of `unknown` ones.',
        'node?': 'Only those seen on this host.',
        'since?': 'Only those seen within this time, such as `10m`.',
      },
      returns: list(denial, 'The most recent first.'),
      headers: {
        'X-Proconsul-Servers-Answered': 'The number of servers whose denials are listed.',
        'X-Proconsul-Servers-Missing': 'The others, percent-encoded and separated by commas.',
        'X-Proconsul-Denials-Since': 'The time from which all servers that answered have records.',
        'X-Proconsul-Denials-Dropped': 'How many rows were dropped to make room.',
      },
    }),
    operation('checkPermissions', 'POST /v1/internal/acl/authorize', "Check the token's permissions", {
      needs: 'none',
      body: list(object(asked)),
      returns: list(
        object({ ...asked, Allow: flag('Whether the token has it.') }),
        'In the order of the request.',
      ),
    }),
    operation(
      'listApiGatewayServices',
      'GET /v1/internal/mesh/api-gateway/{gateway}',
      'List the services of an API gateway',
      {
        read: 'blocking',
        parameters: {
          gateway: "The gateway's service name.",
          links: present('Selects this form of the response; the others are for agents.'),
        },
        returns: list(
          object({
            Service: object({ Name: 'Its name.' }, 'The service.'),
            Port: integer("The listener's port."),
            Protocol: 'Its protocol.',
          }),
          'One item for each service and port.',
        ),
      },
    ),
  ],
}
