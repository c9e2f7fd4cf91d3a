/** Policies, roles, tokens, auth methods, binding rules and logins. */
import { readLoginBody, readRoleBody, readTokenBody } from '../../../src/features/acl/json/bodies.ts'
import { authMethod, bindingRule, grants, policy } from '../../../src/records/access.ts'
import { certificate, jwt, publicKey } from './keys.ts'
import { fixedId, line, shapeFrom, type Subject } from './subject.ts'

const empty = Buffer.from('{}')

function stored(kind: string, key = 'ID'): Omit<Subject, 'name'> {
  const path = `/v1/acl/${kind}/{made.${key}}`
  return {
    write: `PUT /v1/acl/${kind}`,
    update: `PUT ${path}`,
    identity: { [key]: `{made.${key}}` },
    read: [`GET ${path}`],
    clear: [`DELETE ${path}`],
  }
}

const granted = {
  Description: 'a note',
  Policies: [{ ID: '{linked.ID}', Name: 'linked' }],
  ServiceIdentities: [{ ServiceName: 'web', Datacenters: ['dc1'] }],
  NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }],
  TemplatedPolicies: [
    { TemplateName: 'builtin/service', TemplateVariables: { Name: 'db' }, Datacenters: ['dc1'] },
  ],
}
const grantShapes = Object.fromEntries(Object.values(grants).map(({ name, type }) => [name, type.shape]))
const tokenShape = shapeFrom(readTokenBody(empty), grantShapes)

const jwtConfig = {
  JWTValidationPubKeys: [publicKey],
  JWTSupportedAlgs: ['ES256'],
  BoundIssuer: 'issuer',
  BoundAudiences: ['registry'],
  ClaimMappings: { sub: 'name' },
  ListClaimMappings: { groups: 'groups' },
  ExpirationLeeway: 10e9,
  NotBeforeLeeway: 10e9,
  ClockSkewLeeway: 10e9,
}
const rule = { AuthMethod: 'jobs', BindType: 'service', BindName: 'web' }

export const accessSubjects: readonly Subject[] = [
  {
    ...stored('policy'),
    name: 'policy',
    shape: policy.shape,
    body: { Name: 'p', Description: 'a note', Rules: 'operator = "read"', Datacenters: ['dc1'] },
  },
  {
    ...stored('role'),
    name: 'role',
    given: ['linked = PUT /v1/acl/policy {"Name":"linked"}', 'role = PUT /v1/acl/role {"Name":"linked"}'],
    shape: shapeFrom(readRoleBody(empty), grantShapes),
    body: { Name: 'r', ...granted },
  },
  {
    ...stored('token', 'AccessorID'),
    name: 'token',
    shape: tokenShape,
    body: {
      AccessorID: fixedId(2),
      SecretID: fixedId(3),
      ...granted,
      Roles: [{ ID: '{role.ID}', Name: 'linked' }],
    },
  },
  {
    ...stored('token', 'AccessorID'),
    name: 'token with lifetime',
    shape: tokenShape,
    body: { Description: 'a note', Local: true, ExpirationTTL: '1h' },
  },
  {
    ...stored('token', 'AccessorID'),
    name: 'token with expiry',
    shape: tokenShape,
    given: ['model = PUT /v1/acl/token {"ExpirationTTL":"1h"}'],
    body: { Description: 'a note', ExpirationTime: '{model.ExpirationTime}' },
  },
  {
    name: 'clone of a token',
    given: [line('original = PUT /v1/acl/token', { ...granted, ExpirationTTL: '1h' })],
    write: 'PUT /v1/acl/token/{original.AccessorID}/clone',
    update: false,
    body: { Description: 'a copy' },
  },
  {
    ...stored('auth-method', 'Name'),
    name: 'jwt method',
    shape: authMethod.shape,
    body: {
      Name: 'm',
      Type: 'jwt',
      DisplayName: 'Jobs',
      Description: 'a note',
      MaxTokenTTL: '1h',
      TokenLocality: 'global',
      Config: jwtConfig,
    },
  },
  {
    ...stored('auth-method', 'Name'),
    name: 'kubernetes method',
    body: {
      Name: 'm',
      Type: 'kubernetes',
      Config: { Host: 'https://{HOST}:8500', CACert: certificate, ServiceAccountJWT: jwt },
    },
    unstable: /ServiceAccountJWT$/,
  },
  {
    ...stored('binding-rule'),
    name: 'binding rule',
    given: [line('PUT /v1/acl/auth-method', { Name: 'jobs', Type: 'jwt', Config: jwtConfig })],
    shape: bindingRule.shape,
    body: { ...rule, Description: 'a note', Selector: 'value.name == web' },
  },
  {
    ...stored('binding-rule'),
    name: 'binding rule with template',
    shape: bindingRule.shape,
    body: { ...rule, BindType: 'templated-policy', BindName: 'builtin/service', BindVars: { Name: 'web' } },
  },
  {
    name: 'login',
    given: [line('PUT /v1/acl/binding-rule', rule)],
    write: 'POST /v1/acl/login',
    update: false,
    shape: shapeFrom(readLoginBody(empty)),
    body: { AuthMethod: 'jobs', BearerToken: jwt, Meta: { host: 'a' } },
  },
  {
    name: 'preview of a template',
    write: 'POST /v1/acl/templated-policy/preview/builtin/service',
    update: false,
    // A hash of the rules, which we indent otherwise.
    unstable: /^write\.(ID|Name|Rules)$/,
    body: { Name: 'web' },
  },
  {
    name: 'question about permissions',
    write: 'POST /v1/internal/acl/authorize',
    update: false,
    body: [{ Resource: 'key', Segment: 'k', Access: 'read' }],
  },
  { name: 'token of an agent', write: 'PUT /v1/agent/token/replication', body: { Token: fixedId(4) } },
]
