import { indexes } from '../from-record.ts'
import { operation, warnings, type Topic } from '../operation.ts'
import { about, flag, freeForm, integer, labels, list, model, object, optional, writable } from '../schema.ts'

const usage = model('NamespaceUsage', 'What a namespace holds. A change of it ends no blocking query.', {
  Bytes: integer('Its size, as the quota counts it.'),
  LimitBytes: integer('The limit in effect, or 0 if there is none.'),
  Keys: integer('The number of keys.'),
  Services: integer('The number of services.'),
  Instances: integer('The number of instances.'),
  Sessions: integer('The number of sessions.'),
  Nodes: integer('The number of nodes.'),
  'Peers?': list(
    object({
      Name: 'The namespace or peer at its other end.',
      Takes: flag('It takes services from this namespace.'),
    }),
    'Its peerings, if it has any. Not in the list of all namespaces.',
  ),
})

const noLinks = list(freeForm(), 'Must be empty.')

const namespace = model('Namespace', 'A separate registry in the cluster.', {
  Name: 'Up to 63 lower-case letters, digits and inner dashes.',
  Description: 'Free text.',
  'Meta?': labels('Your own keys and values.'),
  'ACLs?': object(
    optional({ PolicyDefaults: noLinks, RoleDefaults: noLinks }),
    "For Consul's clients; returned if it was sent.",
  ),
  MaxBytes: integer(
    'The limit of its size: at least 1 MiB, or 0 for a quarter of the quota. `default` has none.',
  ),
  'Production?': flag('It cannot be deleted, and the web UI marks it. Responses omit `false`.'),
  'Usage?': about(usage, 'Only in reads with `operator:read`.'),
  ...indexes,
})

const body = model(
  'NamespaceInput',
  'The definition of a namespace. Fields that are left out are cleared, except `MaxBytes` and `Production`.',
  optional(writable(namespace, 'Usage'), 'Name'),
)
const writing = { body, returns: namespace, headers: warnings }
const cas = {
  'cas?': integer('Writes only if this is its `ModifyIndex`. With 0, only if it does not exist.'),
}
const conflict = { 409: '`cas` does not match.' }
const parameters = { name: "The namespace's name." }
const replies = { 404: 'There is no such namespace.' }

export const namespaces: Topic = {
  name: 'namespaces',
  title: 'Namespaces',
  introduction:
    'Each namespace has its own services, keys and sessions. Other requests choose one with [`ns`](../endpoints.md#shared-parameters). Each datacenter creates its own.',
  operations: [
    operation('createNamespace', 'PUT /v1/namespace', 'Create a namespace', {
      ...writing,
      details: 'Without `cas=0`, an existing one is updated.',
      parameters: cas,
      replies: conflict,
      examples: [{ body: { Name: 'dev', Description: 'Development' } }],
    }),
    operation('updateNamespace', 'PUT /v1/namespace/{name}', 'Update a namespace', {
      ...writing,
      parameters: { ...parameters, ...cas },
      replies: { ...replies, ...conflict },
      examples: [{ target: '/v1/namespace/dev', body: { Name: 'dev', MaxBytes: 16_777_216 } }],
    }),
    operation('readNamespace', 'GET /v1/namespace/{name}', 'Read a namespace', {
      needs: '`operator:read`, or any right in the namespace',
      read: 'blocking',
      parameters,
      returns: namespace,
      replies,
    }),
    operation('listNamespaces', 'GET /v1/namespaces', 'List namespaces', {
      details:
        'A port that serves one namespace lists only that one, unless the request has the header `X-Proconsul-Observer`.',
      needs: '`operator:read`, or any right in a namespace; the others are left out',
      read: 'blocking',
      returns: list(namespace, 'By name, including `default`.'),
    }),
    operation('deleteNamespace', 'DELETE /v1/namespace/{name}', 'Delete a namespace', {
      details: 'It succeeds if there is none. `default` cannot be deleted.',
      parameters: {
        ...parameters,
        'force?': flag('Also deletes its instances, keys, sessions and peerings.'),
      },
      replies: {
        409: 'It is marked as production, production takes a service from it, or it is not empty and `force` is not set.',
      },
      examples: [{ target: '/v1/namespace/dev' }],
    }),
  ],
}
