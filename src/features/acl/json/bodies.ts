/** Tokens, policies, roles, auth methods and binding rules in requests. */
import {
  count,
  decodeBody,
  dictionary,
  duration,
  each,
  flag,
  ignored,
  list,
  object,
  onlyDefault,
  optional,
  text,
  unsupported,
  type Reader,
} from '../../../consul-json/decode.ts'

/** By id, or by name if there is no id. */
export interface LinkBody {
  readonly ID: string
  readonly Name: string
}

const link: Reader<LinkBody> = object(each(text, 'ID', 'Name'))

const grants = {
  Policies: list(link),
  ServiceIdentities: list(object({ ServiceName: text, Datacenters: list(text) })),
  NodeIdentities: list(object(each(text, 'NodeName', 'Datacenter'))),
  TemplatedPolicies: list(
    object({
      TemplateID: ignored,
      TemplateName: text,
      TemplateVariables: object({ Name: text }),
      Datacenters: list(text),
    }),
  ),
}

/** Accepted because callers send records back as they read them. */
const stamps = each(ignored, 'Hash', 'CreateIndex', 'ModifyIndex')
const enterprise = each(onlyDefault, 'Namespace', 'Partition')

const tokenFields = object({
  ...each(text, 'AccessorID', 'SecretID', 'Description', 'AuthMethod'),
  ...grants,
  Roles: list(link),
  Local: flag,
  ExpirationTTL: duration,
  ExpirationTime: optional(text),
  CreateTime: ignored,
  AuthMethodNamespace: onlyDefault,
  ...stamps,
  ...enterprise,
})

const policyFields = object({
  ...each(text, 'ID', 'Name', 'Description', 'Rules'),
  Datacenters: list(text),
  ...stamps,
  ...enterprise,
})

const roleFields = object({
  ...each(text, 'ID', 'Name', 'Description'),
  ...grants,
  ...stamps,
  ...enterprise,
})

const anything: Reader<unknown> = (value) => value

const authMethodFields = object({
  ...each(text, 'Name', 'Type', 'DisplayName', 'Description', 'TokenLocality'),
  MaxTokenTTL: duration,
  Config: dictionary(anything),
  NamespaceRules: unsupported,
  ...stamps,
  ...enterprise,
})

const bindingRuleFields = object({
  ...each(text, 'ID', 'Description', 'AuthMethod', 'Selector', 'BindType', 'BindName'),
  BindVars: optional(object({ Name: text })),
  ...stamps,
  ...enterprise,
})

const loginFields = object({
  ...each(text, 'AuthMethod', 'BearerToken'),
  Meta: dictionary(text),
  ...enterprise,
})

const permission = each(text, 'Resource', 'Access', 'Segment')
const authorizationFields = list(object({ ...permission, ...enterprise }))
const usageFields = object({
  Uses: list(object({ ...permission, IsBelow: flag })),
  Denials: list(object({ ...permission, Count: count })),
})

const explanationFields = object(each(text, 'Resource', 'Access', 'Segment', 'AccessorID'))

export type GrantsBody = Pick<ReturnType<typeof roleFields>, keyof typeof grants>
export type TokenBody = ReturnType<typeof tokenFields>

/** Each throws `api.bad-request` with a message that begins like Consul's. */
function bodyReader<T>(fields: Reader<T>, trouble: string): (body: Buffer) => T {
  return (body) => decodeBody(body, fields, trouble)
}

export const readTokenBody = bodyReader(tokenFields, 'Token decoding failed')
export const readPolicyBody = bodyReader(policyFields, 'Policy decoding failed')
export const readRoleBody = bodyReader(roleFields, 'Role decoding failed')
export const readAuthMethodBody = bodyReader(authMethodFields, 'AuthMethod decoding failed')
export const readBindingRuleBody = bodyReader(bindingRuleFields, 'BindingRule decoding failed')
export const readLoginBody = bodyReader(loginFields, 'Failed to decode request body')
export const readAuthorizations = bodyReader(authorizationFields, 'Failed to decode request body')
export const readExplanationBody = bodyReader(explanationFields, 'Failed to decode request body')
export const readUsageBody = bodyReader(usageFields, 'Failed to decode request body')
export const readVariablesBody = bodyReader(object({ Name: text }), 'Failed to decode request body')
export const readBootstrapBody = bodyReader(object({ BootstrapSecret: text }), 'Request decoding failed')
