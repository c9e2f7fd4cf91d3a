/** Tokens, and what grants them permissions. Fields have the same meaning as in Consul. */
import { fieldsOf, textOf } from '../formats/msgpack/value.ts'
import * as decode from './decode.ts'
import { field, internal, optional, record, stamps, within } from './record.ts'
import {
  anything,
  base64,
  choice,
  flag,
  isObject,
  list,
  milliseconds,
  text,
  texts,
  time,
  type Type,
} from './types.ts'

const omitted = { empty: 'omitted' } as const
const description = field('Description', text)
/** If empty, the record is valid in all datacenters. */
const datacenters = field('Datacenters', texts, omitted)
/** A hash of the fields that users can change. The leader sets it before it proposes the command. */
const hash = field('Hash', base64, { isAssigned: true })

/** IDs of policies or roles. Responses add their current names. */
const links = list(within('ID', text, { ignored: ['Name'] }))

const enterprise = decode.each(decode.onlyDefault, 'Namespace', 'Partition')

const variables = decode.optional(decode.object({ Name: decode.text }))

/** The only variable of templates. JSON calls it `name`; msgpack calls it `Name`, or `name` in some releases. */
const variable: Type<string | undefined> = {
  shape: { kind: 'object', fields: { name: text.shape } },
  read(value) {
    const { Name, name } = fieldsOf(value)
    return value === undefined ? undefined : textOf(Name ?? name)
  },
  write: (value) => (value === undefined ? undefined : { Name: value }),
  toJson: (value) => (value === undefined ? undefined : { name: value }),
  // Field names are case-insensitive in requests, but not in responses.
  fromJson: (value, at) =>
    at === undefined && isObject(value) ? decode.text(value['name']) : variables(value, at)?.Name,
  accepts: (value) => value === undefined || text.accepts(value),
}

const variableOrEmpty: Type<string> = {
  ...variable,
  read: (value) => variable.read(value) ?? '',
  write: (value) => variable.write(value || undefined),
  fromJson: (value, at) => variable.fromJson(value, at) ?? '',
}

const serviceIdentity = record({ serviceName: field('ServiceName', text), datacenters })
const nodeIdentity = record({ nodeName: field('NodeName', text), datacenter: field('Datacenter', text) })
const templatedPolicy = record(
  {
    templateName: field('TemplateName', text),
    /** Empty if the template has no variable. */
    name: field('TemplateVariables', variableOrEmpty, omitted),
    datacenters,
  },
  { ignored: ['TemplateID'] },
)

/** The fields that tokens and roles have in common. */
export const grants = {
  /** Missing policies are ignored, because in a secondary datacenter a policy may arrive after its tokens. */
  policies: field('Policies', links, omitted),
  serviceIdentities: field('ServiceIdentities', list(serviceIdentity), omitted),
  nodeIdentities: field('NodeIdentities', list(nodeIdentity), omitted),
  templatedPolicies: field('TemplatedPolicies', list(templatedPolicy), omitted),
}

export const policy = record(
  {
    id: field('ID', text),
    /** Unique, ignoring case. */
    name: field('Name', text),
    description,
    /** HCL or JSON, exactly as written by the user. */
    rules: field('Rules', text),
    datacenters,
    hash,
    ...stamps,
  },
  { alsoAccepted: enterprise },
)

export const role = record({
  id: field('ID', text),
  /** Unique, ignoring case. */
  name: field('Name', text),
  description,
  ...grants,
  hash,
  ...stamps,
})

const timeOrZero: Type<number> = {
  ...time,
  read: (value) => time.read(value) ?? 0,
  fromJson: (value, at) => time.fromJson(value, at) ?? 0,
  accepts: Number.isFinite,
}

export const token = record(
  {
    /** Identifies the token where its secret must not appear. */
    accessorId: field('AccessorID', text),
    secretId: field('SecretID', text),
    description,
    ...grants,
    roles: field('Roles', links, omitted),
    /** Whether the token is valid only in this datacenter. Local tokens are not replicated. */
    isLocal: field('Local', flag),
    /** Name of the auth method whose login created the token. Empty for other tokens. */
    authMethod: field('AuthMethod', text, omitted),
    /** Wall clock time. Undefined if the token does not expire. */
    expiresAtMs: field('ExpirationTime', time),
    createdAtMs: field('CreateTime', timeOrZero),
    hash,
    ...stamps,
    /** SHA-256 of the secret in base64, by which tokens are looked up. */
    secretHash: internal(text),
    /** The user who logged in through an identity provider. Responses show it as `Person`. */
    person: optional(internal(text)),
  },
  {
    // The table of tokens converts the first two, and the third only serves to compute `ExpirationTime`.
    ignored: ['Type', 'Rules', 'ExpirationTTL'],
    jsonOrder: ['AccessorID', 'SecretID', 'Description', 'Policies', 'Roles'],
  },
)

/** The handler rejects other texts, with Consul's message. */
const locality = choice('', 'local', 'global')

export const authMethod = record(
  {
    /** Unique, ignoring case. */
    name: field('Name', text),
    type: field('Type', text),
    displayName: field('DisplayName', text, omitted),
    description: field('Description', text, omitted),
    /** 0 if its tokens do not expire. */
    maxTokenTtlMs: field('MaxTokenTTL', milliseconds, omitted),
    tokenLocality: field(
      'TokenLocality',
      { ...locality, fromJson: text.fromJson } as typeof locality,
      omitted,
    ),
    /** Exactly as written by the user. The fields depend on the type. */
    config: field('Config', anything),
    ...stamps,
    /** Only for `oidc`: part of the key that encrypts its pending logins. Each write sets a new one. */
    salt: optional(internal(text)),
  },
  {
    alsoAccepted: { ...enterprise, Hash: decode.ignored, NamespaceRules: decode.unsupported },
    jsonOrder: [
      'MaxTokenTTL',
      'Name',
      'Type',
      'DisplayName',
      'Description',
      'TokenLocality',
      'CreateIndex',
      'ModifyIndex',
    ],
  },
)

type BindType = 'service' | 'node' | 'role' | 'policy' | 'templated-policy'

export const bindingRule = record(
  {
    id: field('ID', text),
    description,
    authMethod: field('AuthMethod', text),
    selector: field('Selector', text),
    /** Not a `choice`, which would turn a type of a newer Consul into one that grants something else. */
    bindType: field('BindType', text as Type<BindType>),
    bindName: field('BindName', text),
    /** The variable of a templated policy. Undefined if it has none. */
    bindVariable: field('BindVars', variable),
    ...stamps,
  },
  { alsoAccepted: { ...enterprise, Hash: decode.ignored } },
)
