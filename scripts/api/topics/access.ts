import * as records from '../../../src/records/access.ts'
import { returned } from '../from-record.ts'
import { done, operation, present, warnings, type Topic } from '../operation.ts'
import {
  about,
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
  time,
  writable,
} from '../schema.ts'

const link = model('Link', 'A policy or role. A request needs one of the fields; responses have both.', {
  'ID?': 'Its ID.',
  'Name?': 'Its name.',
})
export const variables = model('TemplateVariables', 'Fills in a templated policy.', {
  'name?': 'The name of the service, node or gateway.',
})

const Datacenters = 'Where it applies. Default: everywhere.'
const grants = {
  'Policies?': list(link, 'Its policies.'),
  ServiceIdentities: 'Each permits registering a service and its sidecar, and discovering others.',
  ServiceName: "The service's name.",
  Datacenters,
  NodeIdentities: "Each permits what a node's agent needs.",
  NodeName: "The node's name.",
  Datacenter: "The node's datacenter.",
  TemplatedPolicies: 'Policies made from templates.',
  TemplateName: 'Such as `builtin/service`.',
  'TemplatedPolicies.TemplateVariables?': about(variables, 'If the template has any.'),
}
const identity = { ID: 'Its UUID.', Name: 'A unique name.' }

const policy = returned('Policy', 'A named set of rules.', records.policy, {
  ...identity,
  Rules: 'The [rules](../access-control.md), in HCL or JSON.',
  Datacenters,
})
const role = returned('Role', 'A named set of policies and identities.', records.role, {
  ...identity,
  ...grants,
})
export const token = returned('Token', 'A secret with its permissions.', records.token, {
  ...grants,
  AccessorID: 'A UUID that identifies the token, and is not secret.',
  SecretID: "What requests send. Reading another token's secret needs `acl:write`.",
  'Roles?': list(link, 'Its roles.'),
  Local: 'It is valid only in this datacenter.',
  AuthMethod: 'The auth method whose login created it.',
  ExpirationTime: 'When it expires.',
  CreateTime: 'When it was created.',
  'Person?': text('Who logged in through an identity provider.'),
})
const expandedToken = model('ExpandedToken', 'A token. The fields after `Person` need `expanded`.', {
  ...membersOf(token),
  ...optional({
    ExpandedPolicies: orNull(list(policy, 'Its policies, also those of its roles and identities.')),
    ExpandedRoles: orNull(list(role, 'Its roles.')),
    NamespaceDefaultPolicyIDs: orNull(texts('Always empty.')),
    NamespaceDefaultRoleIDs: orNull(texts('Always empty.')),
    AgentACLDefaultPolicy: 'The setting `acl.default_policy`.',
    AgentACLDownPolicy: 'The setting `acl.down_policy`.',
    ResolvedByAgent: 'The server that answered.',
  }),
})

const tokenInput = model(
  'TokenInput',
  'A token to write. Both IDs are generated unless you give them. The IDs, `Local` and the expiry cannot change later.',
  {
    ...writable(token, 'AuthMethod', 'CreateTime', 'Person'),
    'ExpirationTTL?': duration('Its lifetime, instead of `ExpirationTime`.'),
  },
)
const policyInput = model('PolicyInput', 'A policy to write.', optional(writable(policy, 'ID'), 'Name'))
const roleInput = model('RoleInput', 'A role to write.', optional(writable(role, 'ID'), 'Name'))
const template = model('PolicyTemplate', 'A built-in template for policies.', {
  TemplateName: 'Its name.',
  Schema: 'A JSON Schema of its variables.',
  Template: 'Its rules.',
  Description: 'What it is for.',
})

const replication = model('ReplicationStatus', 'How this datacenter copies the ACLs of the primary.', {
  Enabled: flag('Whether it is configured.'),
  Running: flag('Whether it runs.'),
  SourceDatacenter: 'The primary.',
  ReplicationType: '`tokens`, `policies` or empty.',
  ReplicatedIndex: integer("The primary's index up to which policies are copied."),
  ReplicatedRoleIndex: integer('The same for roles.'),
  ReplicatedTokenIndex: integer('The same for tokens.'),
  LastSuccess: time('The last success; the year 1 if there was none.'),
  LastError: time('The last failure, likewise.'),
  LastErrorMessage: 'Its reason.',
})

export const missing = { 404: 'It does not exist.' }
const byId = { parameters: { id: 'Its ID.' }, replies: missing }
const byName = { parameters: { name: 'Its name.' }, replies: missing }
const byAccessor = { parameters: { accessor: "The token's `AccessorID`." }, replies: missing }
const expanded = { 'expanded?': present('Adds the content of its policies and roles.') }
const read = 'blocking'

export const access: Topic = {
  name: 'access',
  title: 'Access control',
  introduction:
    'Tokens, policies and roles. These endpoints return 401 until [access control](../access-control.md) is enabled. [Logins](logins.md) have their own page.',
  operations: [
    operation('bootstrapAcl', 'PUT /v1/acl/bootstrap', 'Create the first token', {
      details: 'It has all permissions. Later requests get status 403.',
      body: object({ 'BootstrapSecret?': 'A UUID to use as the secret.' }),
      isBodyOptional: true,
      returns: model('BootstrapToken', 'The first token.', {
        ID: 'The same as `SecretID`.',
        ...membersOf(token),
      }),
    }),
    operation('createPolicy', 'PUT /v1/acl/policy', 'Create a policy', {
      body: policyInput,
      returns: policy,
      headers: warnings,
      examples: [{ body: { Name: 'read-config', Rules: 'key_prefix "config/" { policy = "read" }' } }],
    }),
    operation('listPolicies', 'GET /v1/acl/policies', 'List policies', {
      read,
      returns: list(
        model('PolicySummary', 'A policy without its rules.', {
          ...membersOf(policy, 'Rules'),
          Datacenters: orNull(texts(Datacenters)),
        }),
        'The policies.',
      ),
    }),
    operation('readPolicy', 'GET /v1/acl/policy/{id}', 'Read a policy', { ...byId, read, returns: policy }),
    operation('readPolicyByName', 'GET /v1/acl/policy/name/{name}', 'Read a policy by name', {
      ...byName,
      read,
      returns: policy,
    }),
    operation('updatePolicy', 'PUT /v1/acl/policy/{id}', 'Replace a policy', {
      parameters: {
        ...byId.parameters,
        'cas?': integer('Replaces it only if this is still its `ModifyIndex`.'),
      },
      replies: { ...missing, 409: 'It has changed since `cas`.' },
      body: policyInput,
      returns: policy,
      headers: warnings,
    }),
    operation('deletePolicy', 'DELETE /v1/acl/policy/{id}', 'Delete a policy', { ...byId, returns: done }),
    operation('createToken', 'PUT /v1/acl/token', 'Create a token', {
      body: tokenInput,
      returns: token,
      headers: warnings,
      examples: [
        { body: { Policies: [{ Name: 'read-config' }], ServiceIdentities: [{ ServiceName: 'shop' }] } },
      ],
    }),
    operation('listTokens', 'GET /v1/acl/tokens', 'List tokens', {
      details: 'At most one parameter may select the tokens.',
      read,
      parameters: optional({
        policy: "A policy's ID.",
        role: "A role's ID.",
        authmethod: "An auth method's name.",
        servicename: 'The name in a service identity.',
      }),
      returns: list(token, 'The tokens.'),
    }),
    operation('readOwnToken', 'GET /v1/acl/token/self', "Read the request's own token", {
      read,
      parameters: expanded,
      returns: about(expandedToken, 'The token.'),
    }),
    operation('readToken', 'GET /v1/acl/token/{accessor}', 'Read a token', {
      read,
      parameters: { ...byAccessor.parameters, ...expanded },
      returns: about(expandedToken, 'The token.'),
      replies: missing,
    }),
    operation('updateToken', 'PUT /v1/acl/token/{accessor}', 'Replace a token', {
      ...byAccessor,
      body: tokenInput,
      returns: token,
      headers: warnings,
    }),
    operation('cloneToken', 'PUT /v1/acl/token/{accessor}/clone', 'Clone a token', {
      ...byAccessor,
      body: object({ 'Description?': "Default: the original's." }),
      returns: token,
      headers: warnings,
    }),
    operation('deleteToken', 'DELETE /v1/acl/token/{accessor}', 'Delete a token', {
      ...byAccessor,
      returns: done,
    }),
    operation('createRole', 'PUT /v1/acl/role', 'Create a role', {
      body: roleInput,
      returns: role,
      headers: warnings,
    }),
    operation('listRoles', 'GET /v1/acl/roles', 'List roles', {
      read,
      parameters: { 'policy?': 'Only roles with the policy of this ID.' },
      returns: list(role, 'The roles.'),
    }),
    operation('readRole', 'GET /v1/acl/role/{id}', 'Read a role', { ...byId, read, returns: role }),
    operation('readRoleByName', 'GET /v1/acl/role/name/{name}', 'Read a role by name', {
      ...byName,
      read,
      returns: role,
    }),
    operation('updateRole', 'PUT /v1/acl/role/{id}', 'Replace a role', {
      ...byId,
      body: roleInput,
      returns: role,
      headers: warnings,
    }),
    operation('deleteRole', 'DELETE /v1/acl/role/{id}', 'Delete a role', { ...byId, returns: done }),
    operation('listPolicyTemplates', 'GET /v1/acl/templated-policies', 'List policy templates', {
      returns: map(template, 'By name.'),
    }),
    operation('readPolicyTemplate', 'GET /v1/acl/templated-policy/name/{name}', 'Read a policy template', {
      parameters: byName.parameters,
      returns: template,
    }),
    operation(
      'previewPolicyTemplate',
      'POST /v1/acl/templated-policy/preview/{name}',
      'Preview a templated policy',
      { parameters: byName.parameters, body: variables, returns: about(policy, 'It is not stored.') },
    ),
    operation('readReplication', 'GET /v1/acl/replication', 'Read the state of replication', {
      returns: replication,
    }),
  ],
}
