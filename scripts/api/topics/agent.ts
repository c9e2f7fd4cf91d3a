import { filter, json, operation, plain, present, type Topic } from '../operation.ts'
import {
  about,
  choice,
  flag,
  freeForm,
  integer,
  labels,
  list,
  map,
  model,
  object,
  orNull,
  real,
  text,
  texts,
} from '../schema.ts'
import { ofNode, seesNodes } from '../schemas/catalog.ts'
import { coordinate } from './catalog.ts'
import { maintenance } from './services.ts'

const member = model('Member', 'An agent in a gossip pool.', {
  Name: "The node's name.",
  Addr: 'Its gossip address.',
  Port: integer('Its gossip port.'),
  Tags: labels('What it announces. `role` is `consul` for a server.'),
  Status: integer('1: alive, 2: leaving, 3: left, 4: failed.'),
  ProtocolMin: integer('The oldest version of the failure detection protocol that it knows.'),
  ProtocolMax: integer('The newest.'),
  ProtocolCur: integer('The one in use.'),
  DelegateMin: integer('The oldest version of the membership protocol that it knows.'),
  DelegateMax: integer('The newest.'),
  DelegateCur: integer('The one in use.'),
})

const compatibleRelease = 'The release of Consul that clients should assume.'
const self = model('AgentSelf', 'The configuration and state of an agent.', {
  Config: object(
    {
      Datacenter: 'Its datacenter.',
      PrimaryDatacenter: 'The primary datacenter.',
      NodeName: "Its node's name.",
      NodeID: "Its node's UUID.",
      BindAddr: 'The address on which it listens for other agents.',
      Revision: '`proconsul-` and the release.',
      Server: flag('Whether it is a server.'),
      Version: compatibleRelease,
      BuildDate: 'A fixed date.',
    },
    'Its identity.',
  ),
  DebugConfig: freeForm('Its settings, without secrets.'),
  Coord: orNull(about(coordinate, 'Its network coordinate.')),
  Member: orNull(about(member, 'Its entry in the gossip pool.')),
  Stats: map(labels(), 'The sections of `proconsul info`.'),
  Meta: labels("Its node's metadata."),
  'xDS?': orNull(freeForm('Its gRPC ports, and the supported releases of Envoy.')),
})

const metric = { Name: 'The [metric](../metrics.md).', Labels: labels('Its labels.') }
const meter = model('Meter', 'The values of a metric in one interval.', {
  ...metric,
  Count: integer('Their number.'),
  Rate: real('Their sum per second.'),
  Sum: real('Their sum.'),
  Min: real('The smallest.'),
  Max: real('The largest.'),
  Mean: real('Their mean.'),
  Stddev: real('Their standard deviation.'),
})
const metrics = model('Metrics', 'The metrics of one interval.', {
  Timestamp: 'When it began.',
  Gauges: list(object({ ...metric, Value: real('Its value.') }), 'Current values.'),
  Points: list(freeForm(), 'Always empty.'),
  Counters: list(meter, 'Counted events.'),
  Samples: list(meter, 'Measurements, such as durations.'),
})

const wan = {
  'wan?': choice(
    ['1'],
    'Uses the WAN pool, which connects the servers of all datacenters. Only on a server.',
  ),
}
const endless = (description: string) => ({ 200: { description, content: { [plain]: text() } } })

export const agent: Topic = {
  name: 'agent',
  title: 'Agent',
  introduction:
    'These endpoints concern the agent that receives the request. Its [services and checks](services.md) have their own page.',
  operations: [
    operation('readSelf', 'GET /v1/agent/self', 'Describe the agent', { returns: self }),
    operation('readVersion', 'GET /v1/agent/version', 'Read the version', {
      returns: object(
        {
          Proconsul: 'The release.',
          HumanVersion: compatibleRelease,
          SHA: 'Always empty.',
          BuildDate: 'A fixed date.',
          FIPS: 'Always empty.',
        },
        'The version.',
      ),
    }),
    operation('readHost', 'GET /v1/agent/host', 'Describe the host', {
      returns: object(
        {
          Memory: map(real(), '`total`, `available`, `used` and `free` in bytes, and `usedPercent`.'),
          CPU: list(freeForm(), 'The processors.'),
          Host: freeForm('Its name, system and uptime.'),
          Disk: freeForm('The usage of the root file system.'),
          CollectionTime: integer('Nanoseconds since 1970.'),
          Errors: orNull(texts('Always null.')),
        },
        'Facts for diagnosis.',
      ),
    }),
    operation('readMetrics', 'GET /v1/agent/metrics', 'Read metrics', {
      parameters: {
        'format?': choice(
          ['prometheus'],
          "Returns Prometheus's text format. It needs `telemetry.prometheus_retention_time`.",
        ),
      },
      replies: { 200: { description: 'The metrics.', content: { [json]: metrics, [plain]: text() } } },
    }),
    operation('streamMetrics', 'GET /v1/agent/metrics/stream', 'Stream metrics', {
      replies: endless('[Metrics](agent.md#metrics) as JSON, once per interval, until the connection ends.'),
    }),
    operation('streamLog', 'GET /v1/agent/monitor', 'Stream the log', {
      parameters: {
        'loglevel?': choice(['trace', 'debug', 'info', 'warn', 'error'], 'Default: `info`.'),
        'logjson?': present('Each line is JSON.'),
      },
      replies: endless('New lines, until the connection ends.'),
    }),
    operation('listMembers', 'GET /v1/agent/members', 'List members', {
      needs: seesNodes,
      parameters: { ...wan, 'segment?': 'Empty or `_all`.', ...filter },
      returns: list(
        member,
        'As this agent sees them. Just after joining a large pool, it waits up to 5 s for them, and then fails with 503.',
      ),
      headers: { 'X-Proconsul-Poll-Ms': 'In a large pool: the least time to wait before asking again.' },
    }),
    operation('join', 'PUT /v1/agent/join/{address}', 'Join a cluster', {
      parameters: {
        address: 'Any member, as `host` or `host:port`. The usual port is 8301, and 8302 for the WAN.',
        ...wan,
        'move?': present('A client agent moves to that cluster even while its own servers run.'),
      },
      headers: { 'X-Proconsul-Moved-From': 'The cluster that the agent has left, if any.' },
    }),
    operation('leave', 'PUT /v1/agent/leave', 'Leave the cluster and stop', {
      parameters: { 'force?': present('A server leaves even if that endangers the quorum.') },
    }),
    operation('forceLeave', 'PUT /v1/agent/force-leave/{node}', 'Mark a failed member as left', {
      parameters: { ...ofNode, ...wan, 'prune?': present('Also removes it from the list of members.') },
    }),
    operation('reload', 'PUT /v1/agent/reload', 'Reload the configuration'),
    operation('setNodeMaintenance', 'PUT /v1/agent/maintenance', 'Set maintenance for the node', {
      details: 'All its instances count as critical meanwhile.',
      parameters: maintenance,
    }),
    operation('setAgentToken', 'PUT /v1/agent/token/{purpose}', 'Give the agent a token', {
      parameters: {
        purpose: choice(
          ['default', 'agent', 'agent_recovery', 'replication', 'config_file_service_registration', 'dns'],
          'The setting in `acl.tokens` to replace.',
        ),
      },
      body: object({ Token: "The token's secret." }),
      replies: { 404: 'The purpose is unknown.' },
    }),
  ],
}
