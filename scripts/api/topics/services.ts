import {
  inNamespace,
  filter,
  json,
  operation,
  plain,
  warnings,
  type Reply,
  type Topic,
} from '../operation.ts'
import {
  about,
  choice,
  duration,
  flag,
  integer,
  list,
  map,
  membersOf,
  model,
  object,
  optional,
  orNull,
  text,
  texts,
  writable,
  type Schema,
} from '../schema.ts'
import { check, ofService, probe, service, serviceInput, statuses } from '../schemas/catalog.ts'
import { connect } from '../schemas/proxy.ts'

const syncError = { 'SyncError?': 'Why the servers reject it, if they do.' }
const agentService = model('AgentService', 'An instance as its agent knows it, without overrides.', {
  ...membersOf(service, 'CreateIndex', 'ModifyIndex', 'PeerName'),
  Datacenter: "The agent's datacenter.",
  'ContentHash?': 'The value for `hash`; only when one instance is read.',
  ...syncError,
})
const agentCheck = model('AgentCheck', 'A check as its agent knows it. Its indexes are 0.', {
  ...membersOf(check, 'PeerName'),
  ...syncError,
})

const checkDefinition = model(
  'CheckDefinition',
  'A [check](../services.md#health-checks) for an agent to run. One of `HTTP`, `TCP`, `UDP`, `GRPC`, `H2PING`, `OSService`, `TTL`, `Args` and the alias fields selects its type.',
  optional({
    CheckID:
      'Within a service, the default is `service:ID`, followed by `:1`, `:2` and so on if there are several. Otherwise it is the name.',
    Name: 'A name for people.',
    Notes: 'Free text.',
    Status: choice(statuses, 'The status until the first result. Default: `critical`.'),
    ...probe,
    Args: texts(
      'A program with its arguments. Exit code 0 passes and 1 warns. The agent must allow script checks.',
    ),
    DockerContainerID: 'Runs `Args` in this container.',
    AliasService: 'Mirrors the health of the instance with this ID.',
    AliasNode: 'The node of that instance, or a node to mirror.',
    SuccessBeforePassing: integer('The consecutive successes that it needs to pass.'),
    FailuresBeforeWarning: integer('The consecutive failures before it warns.'),
    FailuresBeforeCritical: integer('The consecutive failures before it is critical.'),
    OutputMaxSize: integer('Keeps this many bytes of output.'),
  }),
)

const definition = {
  'Name?': "The service's name.",
  ...writable(serviceInput, 'Service', 'Connect'),
  'Check?': about(checkDefinition, 'One check.'),
  'Checks?': list(checkDefinition, 'Several checks.'),
}
const sidecar = model(
  'SidecarDefinition',
  'A proxy to register with an instance. The agent fills in what is missing.',
  membersOf(object(definition), 'ID', 'Namespace'),
)
const registration = model(
  'ServiceRegistration',
  'An instance to register with an agent.',
  optional(
    {
      ...definition,
      Connect: object(
        {
          ...membersOf(connect),
          'SidecarService?': about(sidecar, 'Also registers a sidecar; `{}` is enough.'),
        },
        'For a service in the mesh.',
      ),
    },
    'Name',
  ),
)

const localHealth = model('LocalHealth', 'The health of an instance on this agent.', {
  AggregatedStatus: choice([...statuses, 'maintenance'], 'The worst status of its checks.'),
  Service: orNull(about(agentService, 'The instance.')),
  Checks: orNull(list(check, "Its checks and the node's.")),
})

function healthReplies(schema: Schema): Record<number, Reply> {
  const reply = (description: string): Reply => ({
    description,
    content: { [json]: schema, [plain]: text() },
  })
  return {
    200: reply('All checks pass.'),
    404: reply('The agent has no such instance.'),
    429: reply('A check warns.'),
    503: reply('A check is critical, or maintenance is on.'),
  }
}

export const maintenance = {
  enable: flag('`true` starts maintenance, and `false` ends it.'),
  'reason?': 'Shown with the maintenance check.',
}
const format = { 'format?': choice(['text'], 'Returns only the status, as text.') }
const ofInstance = { id: "The instance's ID." }
const onInstance = {
  needs: '`service:write`',
  parameters: ofInstance,
  replies: { 404: 'The agent has no instance with this ID.' },
}
const onCheck = {
  needs: '`service:write`, or `node:write` for a check of the node',
  parameters: { id: "The check's ID." },
  replies: { 404: 'The agent has no check with this ID.' },
}
const reporting = {
  ...onCheck,
  parameters: { ...onCheck.parameters, 'note?': "Becomes the check's output." },
}

export const services: Topic = {
  name: 'services',
  title: 'Registering services and checks',
  introduction:
    'Register an instance with the agent on its host. The agent runs its checks and keeps the catalog up to date. To find instances, use [discovery](health.md).',
  operations: [
    operation('registerService', 'PUT /v1/agent/service/register', 'Register an instance', {
      details: 'Replaces an instance with the same ID.',
      needs: '`service:write`',
      parameters: {
        'replace-existing-checks?': flag("Removes the instance's checks that this request lacks."),
      },
      body: registration,
      headers: warnings,
      examples: [
        {
          body: {
            ID: 'shop-1',
            Name: 'shop',
            Port: 8080,
            Tags: ['blue'],
            Check: { TTL: '10m', Status: 'passing' },
          },
        },
      ],
    }),
    operation('deregisterService', 'PUT /v1/agent/service/deregister/{id}', 'Deregister an instance', {
      ...onInstance,
      details: 'Also removes its checks and its sidecar.',
    }),
    operation(
      'setServiceMaintenance',
      'PUT /v1/agent/service/maintenance/{id}',
      'Set maintenance for an instance',
      {
        ...onInstance,
        details:
          'The instance counts as critical meanwhile. An [override](overrides.md) does the same from any host.',
        parameters: { ...ofInstance, ...maintenance },
      },
    ),
    operation('listAgentServices', 'GET /v1/agent/services', "List the agent's instances", {
      needs: '`service:read`; other instances are left out',
      parameters: filter,
      returns: map(agentService, 'By ID.'),
    }),
    operation('readAgentService', 'GET /v1/agent/service/{id}', "Read one of the agent's instances", {
      ...onInstance,
      needs: '`service:read`',
      parameters: {
        ...ofInstance,
        'hash?': 'Waits until `ContentHash` differs from this.',
        'wait?': duration('How long to wait with `hash`.'),
      },
      returns: agentService,
      headers: { 'X-Consul-ContentHash': 'The same as `ContentHash`.' },
    }),
    operation(
      'readLocalHealthById',
      'GET /v1/agent/health/service/id/{id}',
      'Read the local health of an instance',
      {
        details: 'For load balancers that only look at the status. It needs no server.',
        needs: '`service:read`',
        parameters: { ...ofInstance, ...format },
        replies: healthReplies(localHealth),
      },
    ),
    operation(
      'readLocalHealthByName',
      'GET /v1/agent/health/service/name/{service}',
      'Read the local health of a service',
      {
        details: "The status is that of the agent's worst instance.",
        parameters: { ...ofService, ...format },
        replies: healthReplies(list(localHealth)),
      },
    ),
    operation('listAgentChecks', 'GET /v1/agent/checks', "List the agent's checks", {
      needs: '`service:read`, or `node:read` for a check of the node; others are left out',
      parameters: filter,
      returns: map(agentCheck, 'By ID.'),
    }),
    operation('registerCheck', 'PUT /v1/agent/check/register', 'Register a check', {
      needs: onCheck.needs,
      replies: onInstance.replies,
      body: model(
        'CheckRegistration',
        'A check to add to an instance or to the node.',
        optional(
          {
            ID: 'Another name for `CheckID`.',
            ServiceID: 'An instance on this agent. Default: the node.',
            ...membersOf(checkDefinition),
            ...inNamespace,
          },
          'Name',
        ),
      ),
      examples: [{ body: { Name: 'stock', ServiceID: 'shop-1', TTL: '10m' } }],
    }),
    operation('deregisterCheck', 'PUT /v1/agent/check/deregister/{id}', 'Deregister a check', {
      ...onCheck,
      headers: warnings,
    }),
    operation('passCheck', 'PUT /v1/agent/check/pass/{id}', 'Report that a TTL check passes', {
      ...reporting,
      details: 'Every report restarts the TTL.',
      examples: [{ target: '/v1/agent/check/pass/stock' }],
    }),
    operation('warnCheck', 'PUT /v1/agent/check/warn/{id}', 'Report that a TTL check warns', reporting),
    operation('failCheck', 'PUT /v1/agent/check/fail/{id}', 'Report that a TTL check fails', reporting),
    operation('updateCheck', 'PUT /v1/agent/check/update/{id}', 'Report any status of a TTL check', {
      ...onCheck,
      body: object({ Status: choice(statuses, 'The result.'), 'Output?': 'Text for people.' }),
    }),
    operation('runCheck', 'PUT /v1/agent/check/run/{id}', 'Run a check now', {
      ...onCheck,
      details: 'Only for checks with an `Interval`.',
      returns: model('CheckRun', 'The check after the run.', {
        ...membersOf(check),
        Result: object(
          { Status: choice(statuses, 'Its status.'), Output: 'Its output.' },
          "This run. It differs from the check's status while that needs more consecutive results.",
        ),
      }),
    }),
  ],
}
