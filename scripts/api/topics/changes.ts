import { filter, operation, present, type Topic } from '../operation.ts'
import { base64, binary, integer, list, model, orNull, text, type Members } from '../schema.ts'
import { healthy, nodeMeta, ofService, seesInstances, tag } from '../schemas/catalog.ts'
import { ofKey } from './keys.ts'

const event = model('UserEvent', 'A message to agents.', {
  ID: 'Its UUID.',
  Name: 'Its name.',
  Payload: orNull(base64('Its content.')),
  NodeFilter: 'The parameter `node`.',
  ServiceFilter: 'The parameter `service`.',
  TagFilter: 'The parameter `tag`.',
  Version: integer('Always 1.'),
  LTime: integer("Gossip's logical time; 0 in the response to the sender."),
})

const stream = (parameters: Members) =>
  ({
    read: 'modes',
    parameters: {
      ...parameters,
      'index?': integer('Resumes after the event with this `id`, like the header `Last-Event-ID`.'),
    },
    replies: {
      200: { description: 'Events, until the connection ends.', content: { 'text/event-stream': text() } },
    },
  }) as const

export const changes: Topic = {
  name: 'changes',
  title: 'Change streams and events',
  introduction:
    'A [change stream](../http-api.md#change-streams) consists of server-sent events: `reset`, a `put` for each current item, `ready`, and then a `put` or `delete` for each change. Their data is JSON. Discard your copy at each `reset`. [User events](../dns.md#events) are messages that gossip spreads, without a guarantee of delivery.',
  operations: [
    operation('streamKeys', 'GET /v1/watch/kv/{key}', 'Stream the changes of keys', {
      ...stream({ ...ofKey, 'recurse?': present('Follows all keys with this prefix.') }),
      needs: 'as for reading the keys',
      details:
        '`put` has a [KeyValue](keys.md#keyvalue), and `delete` has `Key` and `ModifyIndex`. Both have the earlier record, or null, as `Previous`.',
    }),
    operation('streamInstances', 'GET /v1/watch/service/{service}', 'Stream the changes of a service', {
      ...stream({ ...ofService, ...healthy, ...tag, ...nodeMeta, ...filter }),
      needs: seesInstances,
      details:
        '`put` has an [Instance](health.md#instance). `delete` has `Node`, `ServiceID` and `ServiceName`, and is also sent when an instance no longer matches. The stream follows a [shared name](../peering.md), and sends `reset` when sharing starts or ends.',
    }),
    operation('streamServices', 'GET /v1/watch/services', 'Stream the list of services', {
      ...stream({}),
      needs: seesInstances,
      details:
        '`put` has `Name` and `Tags`, and `delete` has `Name`. The stream sends `reset` when a [shared name](../peering.md) starts or ends, or a listed one changes the list.',
    }),
    operation('fireEvent', 'PUT /v1/event/fire/{name}', 'Send an event', {
      parameters: {
        name: "The event's name.",
        'node?': 'Only for nodes that match this regular expression.',
        'service?': 'Only for agents with a service that matches this one.',
        'tag?': 'With `service`: one of its tags must match this one.',
      },
      body: binary('The payload.'),
      isBodyOptional: true,
      returns: event,
      examples: [{ target: '/v1/event/fire/deploy', body: 'v2' }],
    }),
    operation('listEvents', 'GET /v1/event/list', 'List the events that the agent received', {
      details: 'The index is an unsigned 64-bit hash, so it does not grow.',
      needs: '`event:read`; other events are left out',
      read: 'index',
      parameters: { 'name?': 'Only events with this name.' },
      returns: list(event, 'The latest events, oldest first.'),
    }),
  ],
}
