import { override as record, parts } from '../../../src/features/overrides/record.ts'
import { returned } from '../from-record.ts'
import { inNamespace, done, operation, type Topic } from '../operation.ts'
import {
  about,
  choice,
  duration,
  either,
  flag,
  integer,
  labels,
  list,
  model,
  object,
  optional,
  texts,
  time,
} from '../schema.ts'
import { seesInstances, weights } from '../schemas/catalog.ts'

const notes = {
  Maintenance: 'Takes it out of service. The text is the reason, and must not be empty.',
  Tags: 'Added to the registered tags. `!tag` hides one.',
  Meta: 'Adds or replaces metadata. An empty value hides its key.',
}

// In Java, a class named `Override` would hide the annotation.
const override = returned('CatalogOverride', 'What is overridden for one instance or node.', record, {
  ...notes,
  Node: "The node's name.",
  ServiceID: 'The instance. Empty for the node itself.',
  ServiceName: "The instance's service.",
  WithTag:
    'The tag by which the weights were set. An override with this field has no `Node`, and holds the weights for new instances.',
  'Weights?': about(weights, 'They replace the registered weights.'),
  Origins: 'Who set each part, by the name of its field.',
  AccessorID: 'The token. Empty without ACLs.',
  Description: "The token's description. It needs `acl:read`.",
  Reason: 'Why.',
  'Origins.SetAt': time('When.'),
  ExpiresAt: 'When the part expires.',
  HostMaintenance: 'Only outside `default`: the reason of a drain there, which covers the whole host.',
  AbsentSince: 'When the instance or node left the catalog.',
})

const change = model(
  'OverrideChange',
  'Sets at least one of the parts `Maintenance`, `Weights`, `Tags` and `Meta`.',
  optional(
    {
      Node: "The node's name, which [discovery](health.md#find-the-instances-of-a-service) shows as `Node.Node`.",
      ServiceID:
        "The instance's ID, not its service's name. Without it, the change is for the node, and can only set `Maintenance`.",
      Maintenance: notes.Maintenance,
      Weights: object(
        {
          Passing: integer('From 0, for no traffic, to 65535.'),
          'Warning?': integer('Default: 1, or 0 if `Passing` is 0.'),
        },
        'Replaces the registered weights.',
      ),
      WithTag:
        'A tag of the instance. `Weights` then also apply to instances of its service that register with this tag later.',
      Tags: texts(notes.Tags),
      Meta: labels(notes.Meta),
      Reason: 'Why you make the change.',
      TTL: duration('The parts in this change expire after this time, from `1s` to `8760h`. Default: never.'),
      ...inNamespace,
    },
    'Node',
  ),
)

const selection = optional({
  node: "A node's name.",
  'service-id': "An instance's ID.",
  service: "A service's name.",
  'with-tag': 'Only overrides whose weights were set by this tag.',
})
const needs = '`service:write` for an instance, and `node:write` for a node'

export const overrides: Topic = {
  name: 'overrides',
  title: 'Overrides',
  introduction:
    'An override [drains, reweights or relabels](../draining.md) an instance from any host, and survives its re-registration. Health, the catalog, DNS and the mesh show its effect; `/v1/agent/services` and transactions do not. The examples use [the instance `shop-1`](services.md#register-an-instance) on the node `web-1`.',
  operations: [
    operation('setOverride', 'PUT /v1/catalog/override', 'Set an override', {
      details: 'Replaces each part that the body contains, and keeps the others.',
      needs,
      body: either([change, list(change)], 'A list is applied atomically.'),
      returns: done,
      replies: { 404: 'The instance or node is not in the catalog.' },
      examples: [
        { body: { Node: 'web-1', ServiceID: 'shop-1', Weights: { Passing: 5 }, Reason: 'canary' } },
        { body: { Node: 'web-1', ServiceID: 'shop-1', Maintenance: 'new disk', TTL: '2h' } },
      ],
    }),
    operation('listOverrides', 'GET /v1/catalog/overrides', 'List overrides', {
      needs: seesInstances,
      read: 'blocking',
      parameters: selection,
      returns: list(override, 'Those that match all parameters.'),
      examples: [{ target: '/v1/catalog/overrides?service=shop' }],
    }),
    operation('removeOverride', 'DELETE /v1/catalog/override', 'Remove an override', {
      details:
        "Give `node` and `service-id` for an instance, `node` alone for the node's own override, or `service` for all its instances.",
      needs,
      parameters: { ...selection, 'part?': list(choice(parts), 'The parts to remove. Default: all.') },
      returns: flag('`false` if there was nothing to remove.'),
      examples: [{ target: '/v1/catalog/override?node=web-1&service-id=shop-1&part=maintenance' }],
    }),
  ],
}
