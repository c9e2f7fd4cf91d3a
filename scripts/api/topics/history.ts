import { trafficChange as trafficRecord } from '../../../src/features/history/traffic/record.ts'
import { silence as silenceRecord } from '../../../src/features/notifications/silences/table.ts'
import { returned } from '../from-record.ts'
import { done, filter, operation, warnings, type Topic } from '../operation.ts'
import {
  about,
  choice,
  duration,
  flag,
  integer,
  list,
  model,
  named,
  object,
  optional,
  orNull,
  texts,
  time,
} from '../schema.ts'
import { ofService, seesInstances, statuses } from '../schemas/catalog.ts'
import { author } from './keys.ts'

const status = named(
  'RecordedStatus',
  'A status in the history. Empty for something that does not exist.',
  choice([...statuses, 'starting', 'maintenance', '']),
)
const cause = choice(
  ['crashed', 'failing', 'node-failed', 'stopped', ''],
  'Why an instance left, if that is known.',
)
export const serviceStates = ['passing', 'starting', 'degraded', 'down', 'gone', 'flapping', 'maintenance']
const subject = {
  Node: 'Empty for a whole service.',
  ServiceID: 'Empty for a node or a whole service.',
  ServiceName: 'Empty for a node.',
}
const exitCode = { 'ExitCode?': integer('The exit code of its process.') }

export const change = model('HealthChange', 'An entry in the health history.', {
  ID: integer('Grows with each entry.'),
  Index: integer('The index of the write that caused it.'),
  Time: time('When it happened.'),
  Kind: choice(
    [
      'check',
      'node',
      'maintenance',
      'registration',
      'deregistration',
      'gone',
      'dismissal',
      'flapping',
      'steady',
    ],
    'The last four need `states`.',
  ),
  ...subject,
  CheckID: 'The check that changed, if any.',
  CheckName: 'Its name.',
  From: about(status, 'The earlier status of the check, or else of the instance or node.'),
  To: about(status, 'Its new status.'),
  Output: "The check's output.",
  StatusBefore: about(status, 'The earlier status of the whole instance or node.'),
  Status: about(status, 'Its new status.'),
  Inherited: flag('A check of the node changed this instance.'),
  Cause: cause,
  ...exitCode,
})

const since = {
  Status: about(status, 'The current status.'),
  Since: time('When it began.'),
  SinceIsExact: flag('`false` if it is older than the history.'),
}
const timeline = model('Timeline', 'The status and the last day of a service, instance or node.', {
  ...subject,
  ...since,
  Strip: 'The first letter of the worst status in each of the last 96 quarters of an hour, or `-`.',
  Checks: list(object({ CheckID: "The check's ID.", ...since }), 'Its checks.'),
  State: choice(
    [...serviceStates, 'warning', 'critical'],
    "A service's [state](../monitoring.md#what-changed-and-when). For an instance or node, its status or `flapping`.",
  ),
  StateSince: time('When the state began.'),
  'OutageSince?': time('For a service in an [outage](../monitoring.md#service-states): when that began.'),
  'IncidentSince?': time(
    'For a service or node that fails: when its [incident](../monitoring.md#service-states) began.',
  ),
  'Instances?': object(
    {
      Total: integer('All.'),
      Healthy: integer('Passing or warning.'),
      Passing: integer('All checks pass.'),
      Warning: integer('A check warns.'),
      Critical: integer('A check fails.'),
      Starting: integer('New, and not yet healthy.'),
      Maintenance: integer('In maintenance.'),
    },
    'For a service: the number of its instances.',
  ),
  'Gone?': object(
    {
      Time: time('When.'),
      Node: 'Its node.',
      ServiceID: 'Its ID.',
      Cause: cause,
      ...exitCode,
      Output: 'Its last output.',
    },
    "How a service's last instance ended.",
  ),
})

const { createIndex, modifyIndex: _, author: _author, ...trafficFields } = trafficRecord.fields
export const trafficChange = returned(
  'TrafficChange',
  'A write that can move traffic. Fields that do not apply are empty.',
  { ...trafficRecord, fields: { ...trafficFields, index: { ...createIndex, name: 'Index' } } },
  {
    Index: 'The index of the write.',
    Time: time('When it happened.'),
    Kind: 'What was written.',
    Action: 'What happened to it.',
    Name: "The entry's name, the intention's destination, or the override's service.",
    EntryKind: 'The kind of config entry.',
    Source: "The intention's source.",
    Node: "The override's node.",
    ServiceID: "The override's instance.",
    Fields: 'The fields that differ.',
    From: 'The earlier verdict, shares or value.',
    To: 'The new ones.',
    Reason: 'The reason that its author gave.',
    'Author?': about(author, 'Needs `acl:read`.'),
  },
)

const silence = returned(
  'Silence',
  'Suppresses notifications about a service, node or peer.',
  silenceRecord,
  {
    Service: 'Empty for a node or peer.',
    Node: 'Empty for a service or peer.',
    Peer: 'Only for a peer.',
    'IsOfHost?': flag("Outside `default`: it was set for the node's whole host in `default`."),
    Reason: 'Why.',
    SetAt: time('When it was set.'),
    ExpiresAt: time('When it ends.'),
    AccessorID: 'The token that set it.',
    Description: "The token's description. It needs `acl:read`.",
  },
)

const receiver = { Name: "The watch's name.", Receiver: 'The origin of its URL, or its program.' }
const watch = model('NotificationStatus', 'A watch that sends notifications.', {
  ...receiver,
  Format: 'The format of its messages.',
  Filter: 'Its filter.',
  Announced: integer('Announced failures that have not recovered.'),
  Queued: integer('Messages that the receiver has not accepted yet.'),
  LastDelivery: orNull(time('Null until this leader has delivered one.')),
  FailedAttempts: integer('Failures since then.'),
  Error: 'Why the last attempt failed, or empty.',
  Blocked: 'Why it holds messages back, or empty.',
  Warnings: texts('Why it may miss failures.'),
  Skipped: integer('Rejected messages that this leader gave up on.'),
  LastSkipped: 'The last of them.',
})

const selection = {
  ...optional({
    service: texts('Only these services.'),
    node: texts('Only these nodes.'),
    instance: texts('Only instances with these IDs.'),
  }),
  ...filter,
}
export const search =
  'Words that must all occur in an item, in any case. Of the alternatives in `a|b`, one is enough.'
const period = optional({
  search,
  since: 'A time, or a duration before now such as `12h`.',
  until: 'The end of the period, in the same form.',
  limit: integer('The most items to return, up to 10,000.'),
})
export const beginning = { 'X-Proconsul-History-From': 'Earlier changes may not be kept.' }
const reading = {
  needs: seesInstances,
  read: 'blocking',
  replies: { 404: 'The cluster keeps no history.' },
} as const
const target = optional({
  service: "A service's name.",
  node: "A node's name, instead of `service`.",
  peering: "A peer's name, instead of both.",
})
const needs = '`service:write` or `node:write` on the name, `peering:write` for a peer, or `operator:write`'

export const history: Topic = {
  name: 'history',
  title: 'History and notifications',
  introduction:
    'What [has happened](../monitoring.md#what-changed-and-when) to services and nodes, and who [is told](../monitoring.md#send-alerts).',
  operations: [
    operation('listHealthChanges', 'GET /v1/health/history', 'List health changes', {
      ...reading,
      parameters: {
        ...selection,
        ...period,
        ...optional({
          after: integer('Only entries with a higher `ID`; the oldest of them if they exceed `limit`.'),
          'after-index': integer('The `Index` of that entry, so that nothing is missed after a restore.'),
          before: integer('Only entries with a lower `ID`.'),
          states: flag('Adds entries about gone and flapping services.'),
        }),
      },
      headers: beginning,
      returns: list(change, 'Newest first, by default up to 1,000.'),
      examples: [{ target: '/v1/health/history?service=shop&since=12h' }],
    }),
    operation('listTimelines', 'GET /v1/health/timelines', 'List timelines', {
      ...reading,
      parameters: {
        'of?': choice(['services', 'instances', 'nodes'], 'Default: `services`.'),
        ...selection,
        'failing?': flag('Omits what is passing or starting.'),
        'gone?': flag('Adds services that have lost their last instance.'),
      },
      returns: list(timeline, 'The timelines.'),
    }),
    operation('listTrafficChanges', 'GET /v1/health/traffic-changes', 'List traffic changes', {
      ...reading,
      needs: 'as for reading what was changed; other items are left out',
      parameters: { ...selection, ...period },
      headers: beginning,
      returns: list(trafficChange, 'Newest first.'),
    }),
    operation('dismissService', 'DELETE /v1/health/gone/{service}', 'Dismiss a service that is gone', {
      parameters: ofService,
      returns: flag('`false` if it is not gone.'),
    }),
    operation('setSilence', 'PUT /v1/health/silence', 'Set a silence', {
      details: 'Replaces an earlier silence of the same service, node or peer.',
      needs,
      body: object({
        'Service?': "A service's name.",
        'Node?': "A node's name, instead of `Service`.",
        'Peer?': "A peer's name, instead of both.",
        Reason: 'Why.',
        TTL: duration('How long it lasts, up to `720h`.'),
      }),
      returns: done,
      headers: warnings,
      examples: [{ body: { Service: 'shop', Reason: 'migration', TTL: '2h' } }],
    }),
    operation('listSilences', 'GET /v1/health/silences', 'List silences', {
      needs: '`service:read`, `node:read` or `peering:read`; other silences are left out',
      read: 'blocking',
      parameters: target,
      returns: list(silence, 'The silences.'),
    }),
    operation('removeSilence', 'DELETE /v1/health/silence', 'Remove a silence', {
      needs,
      parameters: target,
      returns: flag('`false` if there was none.'),
    }),
    operation('listNotifications', 'GET /v1/operator/notifications', 'Show the state of notifications', {
      returns: list(watch, "The leader's watches of the type `health_changes`."),
    }),
    operation('testNotifications', 'POST /v1/operator/notifications/test', 'Send a test notification', {
      parameters: { 'name?': 'One watch. Default: all.' },
      returns: list(
        object({
          ...receiver,
          Accepted: flag('Whether the receiver took it.'),
          Answer: 'Its response, or why it was unreachable.',
        }),
        'One item for each watch.',
      ),
      replies: { 404: 'There is no such watch.' },
    }),
  ],
}
