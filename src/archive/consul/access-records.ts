/** Tokens, policies, roles, auth methods and binding rules of Consul, and the records of our state. */
import { managementPolicyId } from '../../access/built-in.ts'
import { readPolicy } from '../../access/read-policy.ts'
import { headOf, isPlain } from '../../access/rule.ts'
import type {
  AuthMethodRecord,
  BindingRuleRecord,
  Grants,
  PolicyRecord,
  RoleRecord,
  TokenRecord,
} from '../../state/access.ts'
import { stamps } from './catalog-records.ts'
import {
  anything,
  choice,
  flag,
  list,
  milliseconds,
  record,
  text,
  texts,
  time,
  within,
  type Codec,
  type FieldCodecs,
} from './codec.ts'
import { fieldsOf, textOf, type Fields } from '../../base/msgpack/value.ts'

/** SHA-256 in base64, by which tokens are looked up. */
export type HashOf = (text: string) => string

/** Consul computes a missing hash. */
const hash: Codec<string> = {
  read: (value) => (Buffer.isBuffer(value) ? value.toString('base64') : ''),
  write: (value) => (value === '' ? undefined : Buffer.from(value, 'base64')),
}

/** Consul finds policies and roles by ID, and adds their current names to its answers. */
const links = list(within('ID', text, ['Name']))

/** The only variable of templates is called `Name`, or `name` by some releases. */
const variable: Codec<string | undefined> = {
  read(value) {
    const { Name, name } = fieldsOf(value)
    return value === undefined ? undefined : textOf(Name ?? name)
  },
  write: (value) => (value === undefined ? undefined : { Name: value }),
}

const grants: FieldCodecs<Grants> = {
  policies: ['Policies', links],
  serviceIdentities: [
    'ServiceIdentities',
    list(
      record<Grants['serviceIdentities'][number]>({
        serviceName: ['ServiceName', text],
        datacenters: ['Datacenters', texts],
      }),
    ),
  ],
  nodeIdentities: [
    'NodeIdentities',
    list(
      record<Grants['nodeIdentities'][number]>({
        nodeName: ['NodeName', text],
        datacenter: ['Datacenter', text],
      }),
    ),
  ],
  templatedPolicies: [
    'TemplatedPolicies',
    list(
      record<Grants['templatedPolicies'][number]>(
        {
          templateName: ['TemplateName', text],
          name: [
            'TemplateVariables',
            {
              read: (value) => variable.read(value) ?? '',
              write: (value) => variable.write(value || undefined),
            },
          ],
          datacenters: ['Datacenters', texts],
        },
        ['TemplateID'],
      ),
    ),
  ],
}

export const policy = record<PolicyRecord>({
  id: ['ID', text],
  name: ['Name', text],
  description: ['Description', text],
  rules: ['Rules', text],
  datacenters: ['Datacenters', texts],
  hash: ['Hash', hash],
  ...stamps,
})

export const role = record<RoleRecord>({
  id: ['ID', text],
  name: ['Name', text],
  description: ['Description', text],
  ...grants,
  hash: ['Hash', hash],
  ...stamps,
})

export const token = record<Omit<TokenRecord, 'secretHash'>>(
  {
    accessorId: ['AccessorID', text],
    secretId: ['SecretID', text],
    description: ['Description', text],
    ...grants,
    roles: ['Roles', links],
    isLocal: ['Local', flag],
    authMethod: ['AuthMethod', text],
    expiresAtMs: ['ExpirationTime', time],
    createdAtMs: ['CreateTime', { read: (value) => time.read(value) ?? 0, write: time.write }],
    hash: ['Hash', hash],
    ...stamps,
  },
  // `tokenOf` reads the first two, and the third only serves to compute `ExpirationTime`.
  ['Type', 'Rules', 'ExpirationTTL'],
)

/** Tokens of the kind that Consul had before 1.4 carry their rules themselves: these become a policy. */
export function tokenOf(
  fields: Fields,
  hashOf: HashOf,
): { readonly token: TokenRecord; readonly policy?: PolicyRecord } {
  const read = token.read(fields)
  const secretHash = hashOf(read.secretId)
  const accessorId = read.accessorId || uuidOf(secretHash)
  const converted: TokenRecord = { ...read, accessorId, secretHash }
  const rules = textOf(fields['Rules'])
  if (textOf(fields['Type']) === 'management' && converted.policies.length === 0) {
    return { token: { ...converted, policies: [managementPolicyId] } }
  }
  if (rules === '') return { token: converted }
  const own: PolicyRecord = {
    id: uuidOf(hashOf(`rules of ${accessorId}`)),
    name: `rules-of-${accessorId}`,
    description: `Rules of the token ${JSON.stringify(converted.description)}, which had no policy in Consul`,
    rules: withPrefixes(rules),
    datacenters: [],
    hash: hashOf(rules),
    createIndex: converted.createIndex,
    modifyIndex: converted.modifyIndex,
  }
  return { token: { ...converted, policies: [...converted.policies, own.id] }, policy: own }
}

/** In the old syntax, every name is a prefix. */
function withPrefixes(rules: string): string {
  const lines = readPolicy(rules, 'state').map((rule) => {
    if (isPlain(rule.resource)) return `${headOf(rule)} = "${rule.level}"`
    if (rule.resource === 'intention') return ''
    return `${headOf({ ...rule, isPrefix: true })} { policy = "${rule.level}" }`
  })
  return lines.filter((line) => line !== '').join('\n')
}

export const authMethod = record<AuthMethodRecord>({
  name: ['Name', text],
  type: ['Type', text],
  displayName: ['DisplayName', text],
  description: ['Description', text],
  maxTokenTtlMs: ['MaxTokenTTL', milliseconds],
  tokenLocality: ['TokenLocality', choice('', 'local', 'global')],
  config: ['Config', anything],
  ...stamps,
})

export const bindingRule = record<BindingRuleRecord>({
  id: ['ID', text],
  description: ['Description', text],
  authMethod: ['AuthMethod', text],
  selector: ['Selector', text],
  bindType: ['BindType', text as Codec<string> as Codec<BindingRuleRecord['bindType']>],
  bindName: ['BindName', text],
  bindVariable: ['BindVars', variable],
  ...stamps,
})

/** The same text always gives the same UUID. */
function uuidOf(hash: string): string {
  const hex = Buffer.from(hash, 'base64').toString('hex')
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20, 32)].join(
    '-',
  )
}
