import { session as record } from '../../../src/records/session.ts'
import { returned } from '../from-record.ts'
import { inNamespace, created, done, operation, type Topic } from '../operation.ts'
import { duration, integer, list, object, text, writable } from '../schema.ts'
import { ofNode } from '../schemas/catalog.ts'

const session = returned('Session', 'A holder of locks.', record, {
  ID: 'Its UUID.',
  Name: 'A name for people.',
  Node: 'The session ends when this node is removed.',
  LockDelay: integer('How long its keys cannot be locked after it ends, in nanoseconds.'),
  Behavior: 'What happens to its keys when it ends. Default: `release`.',
  TTL: 'It ends unless it is renewed within this time, from `10s` to `24h`. Empty: never.',
  Checks: 'An older name for `NodeChecks`.',
  NodeChecks: 'It ends when one of these checks is critical. Default: `serfHealth`.',
  ServiceChecks: 'Checks of instances, with the same effect.',
  'ServiceChecks.ID': "The check's ID.",
  'ServiceChecks.Namespace?': text("Empty, or the session's own."),
  ...inNamespace,
})

const needs = '`session:write` on its node'
const parameters = { id: "The session's ID." }
const reading = {
  needs: '`session:read` on the node; other sessions are left out',
  read: 'blocking',
  returns: list(session, 'Empty if there is none.'),
} as const

export const sessions: Topic = {
  name: 'sessions',
  title: 'Sessions',
  introduction:
    'A session holds [locks](../keys.md#locks). Create one, then [write a key](keys.md#write-a-key) with `acquire`.',
  operations: [
    operation('createSession', 'PUT /v1/session/create', 'Create a session', {
      needs,
      isBodyOptional: true,
      body: object({
        ...writable(session, 'ID'),
        'Node?': "Default: the agent's node.",
        'LockDelay?': duration(
          'How long its keys cannot be locked after it ends. By default `15s`, and at most `60s`.',
        ),
      }),
      returns: created,
      examples: [{ body: { Name: 'importer', TTL: '30s' } }],
    }),
    operation('renewSession', 'PUT /v1/session/renew/{id}', 'Renew a session', {
      needs,
      parameters,
      returns: list(session, 'One item.'),
      replies: { 404: 'The session has ended, and its locks are lost.' },
    }),
    operation('destroySession', 'PUT /v1/session/destroy/{id}', 'Destroy a session', {
      needs,
      parameters,
      returns: done,
    }),
    operation('readSession', 'GET /v1/session/info/{id}', 'Read a session', { ...reading, parameters }),
    operation('listSessions', 'GET /v1/session/list', 'List sessions', reading),
    operation('listNodeSessions', 'GET /v1/session/node/{node}', 'List the sessions of a node', {
      ...reading,
      parameters: ofNode,
    }),
  ],
}
