/**
 * Tokens, policies, roles, auth methods and binding rules in requests. Requests for tokens and roles differ from
 * their records: they may link by name, and give a lifetime instead of a time.
 */
import { authMethod, bindingRule, policy } from '../../../records/access.ts'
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
  type Reader,
} from '../../../records/decode.ts'
import { jsonLimits } from '../../../formats/json-limits.ts'

/** A link to a policy or role: by ID, or by name if there is no ID. */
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
  ...each(ignored, 'CreateTime', 'Person'),
  AuthMethodNamespace: onlyDefault,
  ...stamps,
  ...enterprise,
})

const roleFields = object({
  ...each(text, 'ID', 'Name', 'Description'),
  ...grants,
  ...stamps,
  ...enterprise,
})

const loginFields = object({
  ...each(text, 'AuthMethod', 'BearerToken'),
  Meta: dictionary(text),
  ...enterprise,
})

const authUrlFields = object({
  ...each(text, 'AuthMethod', 'RedirectURI', 'ClientNonce'),
  Meta: dictionary(text),
  ...enterprise,
})

/** Consul lacks `Iss`, the issuer that the provider's redirect names (RFC 9207). */
const callbackFields = object({
  ...each(text, 'AuthMethod', 'State', 'Code', 'ClientNonce', 'Iss'),
  ...enterprise,
})

const permission = each(text, 'Resource', 'Access', 'Segment', 'Namespace')
const authorizationFields = list(object({ ...permission, Partition: onlyDefault }))
const usageFields = object({ Uses: list(object({ ...permission, IsBelow: flag })) })

const denialReportFields = object({
  rows: list(
    object({
      ...each(text, 'accessorId', 'result'),
      right: optional(object({ ...each(text, 'resource', 'access', 'name', 'namespace'), isBelow: flag })),
      ...each(count, 'count', 'ageMs'),
      ...each(flag, 'lacksNodes', 'isAltered'),
    }),
  ),
  dropped: count,
})

const explanationFields = object({ ...permission, AccessorID: text })

export type GrantsBody = Pick<ReturnType<typeof roleFields>, keyof typeof grants>
export type TokenBody = ReturnType<typeof tokenFields>

/** Each throws `api.bad-request` with a message that begins like Consul's. */
function bodyReader<T>(fields: Reader<T>, errorPrefix: string, valuesMax?: number): (body: Buffer) => T {
  return (body) => decodeBody(body, fields, errorPrefix, valuesMax)
}

/** A reader for request bodies that unauthenticated callers may send. */
function shortBodyReader<T>(
  fields: Reader<T>,
  errorPrefix = 'Failed to decode request body',
): (body: Buffer) => T {
  return bodyReader(fields, errorPrefix, jsonLimits.fewValues)
}

export const readTokenBody = bodyReader(tokenFields, 'Token decoding failed')
export const readPolicyBody = bodyReader(policy.fromJson, 'Policy decoding failed')
export const readRoleBody = bodyReader(roleFields, 'Role decoding failed')
export const readAuthMethodBody = bodyReader(authMethod.fromJson, 'AuthMethod decoding failed')
export const readBindingRuleBody = bodyReader(bindingRule.fromJson, 'BindingRule decoding failed')
export const readLoginBody = shortBodyReader(loginFields)
export const readAuthUrlBody = shortBodyReader(authUrlFields)
export const readCallbackBody = shortBodyReader(callbackFields)
export const readAuthorizations = shortBodyReader(authorizationFields)
export const readExplanationBody = shortBodyReader(explanationFields)
export const readUsageBody = bodyReader(usageFields, 'Failed to decode request body')
export const readDenialReport = bodyReader(denialReportFields, 'Failed to decode request body')
export const readVariablesBody = bodyReader(object({ Name: text }), 'Failed to decode request body')
export const readBootstrapBody = shortBodyReader(object({ BootstrapSecret: text }), 'Request decoding failed')
