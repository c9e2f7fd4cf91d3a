import { adoption as adoptionRecord } from '../../../src/features/adoptions/table.ts'
import { autopilot as record } from '../../../src/records/autopilot.ts'
import { exchanged, returned } from '../from-record.ts'
import { done, json, operation, present, readFacts, type Topic } from '../operation.ts'
import {
  about,
  base64,
  binary,
  choice,
  duration,
  flag,
  integer,
  labels,
  list,
  map,
  model,
  object,
  text,
  texts,
  time,
} from '../schema.ts'

const adoptedCluster = "The other cluster's ID, or its first eight characters."
const adoption = returned(
  'Adoption',
  "The permission for another cluster's client agents to move here.",
  adoptionRecord,
  {
    Cluster: "The first eight characters of that cluster's ID.",
    SetAt: time('When it began.'),
    ExpiresAt: time('When it ends.'),
  },
)

const noEffect = 'Stored, without effect.'
const autopilot = exchanged('AutopilotConfiguration', 'How the leader manages the servers.', record, {
  CleanupDeadServers: 'Removes failed servers. Default: `true`.',
  LastContactThreshold: 'A server that is silent for longer is unhealthy. Default: `200ms`.',
  MaxTrailingLogs: 'So is one that lacks more log entries. Default: 250.',
  MinQuorum: 'The voters that a cleanup must leave.',
  ServerStabilizationTime: 'How long a new server must be healthy before it votes. Default: `10s`.',
  RedundancyZoneTag: noEffect,
  DisableUpgradeMigration: noEffect,
  UpgradeVersionTag: noEffect,
})

const server = { ID: "The server's ID.", Address: 'Its Raft address.' }
const role = { Leader: flag('Whether it leads.'), Voter: flag('Whether it votes.') }
const serverHealth = {
  ...server,
  Name: "Its node's name.",
  Version: 'The release of Consul that it announces.',
  LastContact: duration('How long it has been silent.'),
  LastTerm: integer('The term of its last log entry.'),
  LastIndex: integer('The index of that entry.'),
  Healthy: flag('Whether it is alive and keeps up.'),
  StableSince: time('When that last changed.'),
}
const group = {
  Healthy: flag('Whether all servers are healthy.'),
  FailureTolerance: integer('How many more voters may fail.'),
}
const gossipStatus = 'Its status in gossip, such as `alive`.'
const clusterHealth = model('ClusterHealth', 'The health of the servers.', {
  ...group,
  Servers: list(object({ ...serverHealth, SerfStatus: gossipStatus, ...role }), 'Each server.'),
})
const state = model('AutopilotState', 'The servers and their roles.', {
  ...group,
  OptimisticFailureTolerance: integer('The same.'),
  Leader: "The leader's ID.",
  Voters: texts("The voters' IDs."),
  Servers: map(
    object({
      ...serverHealth,
      NodeStatus: gossipStatus,
      Status: choice(['leader', 'voter', 'non-voter'], 'Its role.'),
      NodeType: 'Always `voter`.',
      ReadReplica: flag('Always `false`.'),
      Meta: labels('Always empty.'),
    }),
    'By ID.',
  ),
})
const raft = model('RaftConfiguration', 'The members of the Raft group.', {
  Servers: list(
    object({
      ...server,
      Node: "Its node's name.",
      ...role,
      ProtocolVersion: 'Always `3`.',
      'LastIndex?': integer('The end of its log. Only the leader knows it for all.'),
    }),
    'Each server.',
  ),
  Index: integer('The log index of this view.'),
})
const usage = object({
  Nodes: integer('Nodes.'),
  Services: integer('Service names.'),
  ServiceInstances: integer('All instances.'),
  ConnectServiceInstances: map(integer(), 'Instances in the mesh, by kind.'),
  BillableServiceInstances: integer('Instances other than proxies, gateways and servers.'),
})

const keyrings = list(
  model('Keyring', 'The gossip keys of one pool.', {
    WAN: flag('Whether it is the WAN pool.'),
    Datacenter: 'Its datacenter.',
    Segment: 'Always empty.',
    Keys: map(integer(), 'How many members have each key.'),
    PrimaryKeys: map(integer(), 'How many encrypt with each.'),
    NumNodes: integer('The number of members.'),
    'Messages?': labels('Errors, by node.'),
  }),
  'One item for each pool.',
)
const relay = {
  'relay-factor?': integer('Members also send their answers through this many others, up to 5.'),
}
const keyChange = {
  parameters: relay,
  body: model('GossipKey', 'A key that [encrypts gossip](../encryption.md).', {
    Key: base64('As `proconsul keygen` prints it.'),
  }),
  returns: keyrings,
}

export const operator: Topic = {
  name: 'operator',
  title: 'Servers and snapshots',
  introduction:
    'For [operating](../operating.md), [backing up](../recovery.md#backups) and [recovering](../recovery.md) a cluster.',
  operations: [
    operation('readLeader', 'GET /v1/status/leader', 'Find the leader', {
      returns: text('Its Raft address. Empty if there is none.'),
    }),
    operation('listPeers', 'GET /v1/status/peers', 'List the servers', {
      parameters: { 'stale?': present('Any server answers, even without a leader.') },
      returns: texts('Their Raft addresses.'),
    }),
    operation('readRaftConfiguration', 'GET /v1/operator/raft/configuration', 'Read the Raft configuration', {
      read: 'modes',
      returns: raft,
    }),
    operation('removePeer', 'DELETE /v1/operator/raft/peer', 'Remove a server', {
      parameters: { 'id?': server.ID, 'address?': 'Its Raft address, instead of `id`.' },
    }),
    operation('transferLeader', 'POST /v1/operator/raft/transfer-leader', 'Transfer leadership', {
      parameters: { 'id?': "The next leader's ID. By default, the leader chooses." },
      returns: object({ Success: done }, 'Leadership has moved.'),
    }),
    operation('listAdoptions', 'GET /v1/operator/adoptions', 'List the adopted clusters', {
      read: 'blocking',
      returns: list(adoption, 'Sorted by ID.'),
    }),
    operation('adopt', 'PUT /v1/operator/adoption/{cluster}', "Adopt another cluster's client agents", {
      details:
        'For 24 hours, they [move here](../recovery.md#move-client-agents-to-another-cluster) once they have lost their servers.',
      parameters: { cluster: adoptedCluster },
      returns: done,
    }),
    operation('endAdoption', 'DELETE /v1/operator/adoption/{cluster}', 'End an adoption', {
      parameters: { cluster: adoptedCluster },
      returns: flag('`false` if there was none.'),
    }),
    operation(
      'readAutopilotConfiguration',
      'GET /v1/operator/autopilot/configuration',
      "Read autopilot's settings",
      { read: 'blocking', returns: autopilot },
    ),
    operation(
      'setAutopilotConfiguration',
      'PUT /v1/operator/autopilot/configuration',
      "Replace autopilot's settings",
      {
        details: 'Omitted settings get their defaults.',
        parameters: { 'cas?': integer('Writes only if they have this `ModifyIndex`.') },
        body: autopilot,
        returns: flag('`false` if `cas` did not match.'),
      },
    ),
    operation('readServerHealth', 'GET /v1/operator/autopilot/health', 'Read the health of the servers', {
      returns: about(clusterHealth, 'All are healthy.'),
      replies: { 429: { description: 'A server is unhealthy.', content: { [json]: clusterHealth } } },
    }),
    operation('readAutopilotState', 'GET /v1/operator/autopilot/state', "Read autopilot's state", {
      returns: state,
    }),
    operation('readUsage', 'GET /v1/operator/usage', 'Count nodes and services', {
      read: 'blocking',
      parameters: { 'global?': present('Includes all reachable datacenters.') },
      returns: object({ Usage: map(usage, 'By datacenter.'), ...readFacts }, 'The counts.'),
    }),
    operation('listGossipKeys', 'GET /v1/operator/keyring', 'List gossip keys', {
      parameters: { ...relay, 'local-only?': flag("Asks only this datacenter's LAN pool.") },
      returns: keyrings,
    }),
    operation('installGossipKey', 'POST /v1/operator/keyring', 'Install a gossip key', keyChange),
    operation('useGossipKey', 'PUT /v1/operator/keyring', 'Encrypt with an installed gossip key', keyChange),
    operation('removeGossipKey', 'DELETE /v1/operator/keyring', 'Remove a gossip key', keyChange),
    operation('saveSnapshot', 'GET /v1/snapshot', 'Save a snapshot', {
      read: 'modes',
      parameters: {
        'format?': choice(
          ['proconsul', 'consul'],
          '`consul` writes what Consul can restore, and omits the rest.',
        ),
        'consul-version?': 'With `consul`: the release that will restore it, such as `1.12`.',
      },
      replies: {
        200: {
          description:
            'An archive with all data of the datacenter, including secrets. Its `Content-Type` is `application/x-gzip`.',
          content: { 'application/x-gzip': binary(), 'application/octet-stream': binary() },
        },
      },
    }),
    operation('restoreSnapshot', 'PUT /v1/snapshot', 'Restore a snapshot', {
      details: 'Replaces all data of the datacenter, in all namespaces. The servers stay the same.',
      parameters: { 'force?': flag('Allows it to remove the namespaces that the snapshot lacks.') },
      replies: { 409: 'It would remove a namespace, and `force` is not set.' },
      body: binary('An archive in either format.'),
    }),
  ],
}
