/** Consul's ACL RPC methods. Agents resolve their callers' tokens themselves, because they authorize their own endpoints. */
import { fieldsOf, textOf, type Fields } from '../../formats/msgpack/value.ts'
import type { ApiReply } from '../../ports/request.ts'
import {
  freshnessOf,
  givenOf,
  pathOf,
  put,
  queryOf,
  read,
  textsOf,
  type Json,
  type Method,
  type Methods,
  type Target,
} from '../../consul-rpc/methods/method.ts'
import { nanosecondsOf, rowsOf } from '../../consul-rpc/methods/records.ts'
import { decodeTime, encodeTime } from '../../consul-rpc/methods/times.ts'

const variables = (value: unknown): unknown => value && { Name: (value as Json)['name'] }

/** Converters for fields whose JSON representation differs. */
const conversions: Readonly<Record<string, (value: unknown) => unknown>> = {
  Hash: (value) => Buffer.from(String(value), 'base64'),
  ...Object.fromEntries(
    ['CreateTime', 'ExpirationTime', 'LastSuccess', 'LastError'].map((name) => [name, encodeTime]),
  ),
  ExpirationTTL: nanosecondsOf,
  MaxTokenTTL: nanosecondsOf,
  BindVars: variables,
  TemplatedPolicies: (value) =>
    rowsOf(value).map((one) => ({ ...one, TemplateVariables: variables(one['TemplateVariables']) })),
}

function recordResult(json: unknown): Json | null {
  if (!json) return null
  const fields = Object.entries(json).map(([name, value]): [string, unknown] => {
    const convert = conversions[name]
    return [name, value === undefined || value === null || !convert ? value : convert(value)]
  })
  return Object.fromEntries(fields)
}

const recordsResult = (json: unknown): readonly (Json | null)[] => rowsOf(json).map(recordResult)

/** Converts a record to a request body. Servers set the hash and timestamps themselves. */
function bodyOf(record: Fields): unknown {
  const { Hash: _hash, CreateTime: _created, CreateIndex: _index, ModifyIndex: _modified, ...given } = record
  const { ExpirationTime } = given
  return givenOf({ ...given, ExpirationTime: ExpirationTime && decodeTime(ExpirationTime) }, ['Config']) ?? {}
}

interface Kind {
  /** The kind's name as it appears in RPC methods and arguments. */
  readonly name: string
  readonly path: string
  readonly plural: string
  /** The field that identifies a record. */
  readonly id: string
  /** The argument that carries the identifier in read and delete calls. */
  readonly key: string
}

/** `Set`, `Delete`, `Read` and `List` are the same for all kinds but tokens. */
function methodsOf({ name, path, plural, id, key }: Kind): Methods {
  const target = `/v1/acl/${path}`
  return {
    [`ACL.${name}Set`]: {
      request: ({ Datacenter, [name]: value }) => {
        const record = fieldsOf(value)
        const isNew = textOf(record[id]) === ''
        return {
          ...put(isNew ? target : pathOf(`${target}/{${id}}`, record), bodyOf(record)),
          query: queryOf({ dc: textOf(Datacenter) }),
        }
      },
      result: recordResult,
    },
    [`ACL.${name}Delete`]: deletion(`${target}/{${key}}`),
    [`ACL.${name}Read`]: read(
      (args) => (textOf(args[key]) === '' ? `${target}/name/{${name}Name}` : `${target}/{${key}}`),
      (json) => ({ [name]: recordResult(json) }),
    ),
    [`ACL.${name}List`]: read(
      `/v1/acl/${plural}`,
      (json) => ({ [listNames[name] as string]: recordsResult(json) }),
      ({ Policy, AuthMethod }) => ({ policy: textOf(Policy), authmethod: textOf(AuthMethod) }),
    ),
  }
}

const listNames: Readonly<Record<string, string>> = {
  Policy: 'Policies',
  Role: 'Roles',
  BindingRule: 'BindingRules',
  AuthMethod: 'AuthMethods',
}

function deletion(path: string): Method {
  return {
    request: (args) => ({
      method: 'DELETE',
      path: pathOf(path, args),
      query: queryOf({ dc: textOf(args['Datacenter']) }),
    }),
    result: () => '',
  }
}

const ownToken = read('/v1/acl/token/self', () => ({}))
const otherToken = read(
  '/v1/acl/token/{TokenID}',
  () => ({}),
  ({ Expanded }) => ({ expanded: Expanded === true }),
)

/** Agents send a token's secret to resolve their own caller, or an accessor ID to read another token. */
const isOwn = ({ TokenIDType }: Fields): boolean => textOf(TokenIDType) === 'secret'

function tokenResult(json: unknown, reply: ApiReply, { Datacenter }: Fields): Json {
  const { ExpandedPolicies, ExpandedRoles, ...token } = (json ?? {}) as Json
  return {
    Token: recordResult(json && token),
    Redacted: token['SecretID'] === '<hidden>',
    SourceDatacenter: textOf(Datacenter),
    ExpandedPolicies: recordsResult(ExpandedPolicies),
    ExpandedRoles: recordsResult(ExpandedRoles),
    ...freshnessOf(reply),
  }
}

/** The policies or roles of the caller's token that an agent does not have in its cache. */
function resolution(name: 'Policies' | 'Roles', ids: string): Method {
  return read(
    '/v1/acl/token/self',
    (json, args) => {
      const wanted = textsOf(args[ids]) ?? []
      const all = rowsOf((json as Json | null)?.[`Expanded${name}`])
      return { [name]: recordsResult(all.filter(({ ID }) => wanted.includes(String(ID)))) }
    },
    () => ({ expanded: true }),
  )
}

function tokenChange({ Datacenter, ACLToken, Create }: Fields): Target {
  const token = fieldsOf(ACLToken)
  const path = Create === true ? '/v1/acl/token' : pathOf('/v1/acl/token/{AccessorID}', token)
  return { ...put(path, bodyOf(token)), query: queryOf({ dc: textOf(Datacenter) }) }
}

export const accessMethods: Methods = {
  'ACL.TokenRead': {
    request: (args) => {
      const target = (isOwn(args) ? ownToken : otherToken).request?.(args) as Target
      return isOwn(args) ? { ...target, headers: { 'x-consul-token': textOf(args['TokenID']) } } : target
    },
    result: tokenResult,
    expects: [404],
  },
  'ACL.PolicyResolve': resolution('Policies', 'PolicyIDs'),
  'ACL.RoleResolve': resolution('Roles', 'RoleIDs'),
  'ACL.TokenSet': { request: tokenChange, result: recordResult },
  'ACL.TokenClone': {
    request: ({ Datacenter, ACLToken }) => ({
      ...put(pathOf('/v1/acl/token/{AccessorID}/clone', fieldsOf(ACLToken)), bodyOf(fieldsOf(ACLToken))),
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: recordResult,
  },
  'ACL.TokenDelete': deletion('/v1/acl/token/{TokenID}'),
  'ACL.TokenList': read(
    '/v1/acl/tokens',
    (json) => ({ Tokens: recordsResult(json) }),
    ({ Policy, Role, AuthMethod, ServiceName }) => ({
      policy: textOf(Policy),
      role: textOf(Role),
      authmethod: textOf(AuthMethod),
      servicename: textOf(ServiceName),
    }),
  ),
  ...methodsOf({ name: 'Policy', path: 'policy', plural: 'policies', id: 'ID', key: 'PolicyID' }),
  ...methodsOf({ name: 'Role', path: 'role', plural: 'roles', id: 'ID', key: 'RoleID' }),
  ...methodsOf({
    name: 'BindingRule',
    path: 'binding-rule',
    plural: 'binding-rules',
    id: 'ID',
    key: 'BindingRuleID',
  }),
  ...methodsOf({
    name: 'AuthMethod',
    path: 'auth-method',
    plural: 'auth-methods',
    id: 'Name',
    key: 'AuthMethodName',
  }),
  'ACL.BootstrapTokens': {
    request: ({ Datacenter, BootstrapSecret }) => ({
      ...put('/v1/acl/bootstrap', givenOf({ BootstrapSecret })),
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: recordResult,
  },
  'ACL.ReplicationStatus': { ...read('/v1/acl/replication', () => ({})), result: recordResult },
  'ACL.Login': {
    request: ({ Datacenter, Auth }) => ({
      ...put('/v1/acl/login', givenOf(Auth, ['Meta']) ?? {}),
      method: 'POST',
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: recordResult,
  },
  'ACL.Logout': {
    request: ({ Datacenter }) => ({
      ...put('/v1/acl/logout'),
      method: 'POST',
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: () => true,
  },
  'ACL.Authorize': {
    request: ({ Datacenter, Requests }) => ({
      ...put('/v1/internal/acl/authorize', givenOf(Requests) ?? []),
      method: 'POST',
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: (json) => json,
  },
}
