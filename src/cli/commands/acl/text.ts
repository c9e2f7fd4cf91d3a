/** Records as text, line by line as Consul prints them. */
import type {
  AuthMethod,
  BindingRule,
  Link,
  Policy,
  PolicySummary,
  Role,
  Token,
} from '../../../../sdk/src/gen/api.ts'
import { pairLines } from '../../columns.ts'
import type { Grants, TemplatedPolicy, Variables } from './records.ts'

type Pair = readonly [name: string, value: unknown]

interface Stamps {
  readonly Hash?: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
}

function stamps({ Hash, CreateIndex, ModifyIndex }: Stamps, withMeta: boolean): Pair[] {
  if (!withMeta) return []
  const hash: Pair[] = Hash === undefined ? [] : [['Hash', Buffer.from(Hash, 'base64').toString('hex')]]
  return [...hash, ['Create Index', CreateIndex], ['Modify Index', ModifyIndex]]
}

const given = (name: string, value: string | undefined): Pair[] => (value ? [[name, value]] : [])

const joined = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('')

export function tokenText(token: Token, withMeta: boolean): string {
  return joined([...tokenHead(token, withMeta), ...grantLines(token)])
}

export function tokenHead(token: Token, withMeta: boolean): string[] {
  const { AuthMethod: method, ExpirationTime } = token
  return pairLines(
    [
      ['AccessorID', token.AccessorID],
      ['SecretID', token.SecretID],
      ['Description', token.Description],
      ...given('Person', token.Person),
      ['Local', token.Local],
      ...given('Auth Method', method && `${method} (Namespace: )`),
      ['Create Time', goTime(token.CreateTime)],
      ...given('Expiration Time', ExpirationTime && goTime(ExpirationTime)),
      ...stamps(token, withMeta),
    ],
    17,
  )
}

export const tokensText = (tokens: readonly Token[], withMeta: boolean): string =>
  tokens.map((token) => tokenText(token, withMeta)).join('\n')

export function policyText(policy: Policy, withMeta: boolean): string {
  return `${joined(pairLines([['ID', policy.ID], ['Name', policy.Name], ...aboutPolicy(policy, withMeta)], 13))}Rules:\n${policy.Rules}`
}

function aboutPolicy(policy: Policy | PolicySummary, withMeta: boolean): Pair[] {
  const { Description, Datacenters } = policy
  return [
    ['Description', Description],
    ['Datacenters', Datacenters?.join(', ') ?? ''],
    ...stamps(policy, withMeta),
  ]
}

export function policiesText(policies: readonly PolicySummary[], withMeta: boolean): string {
  return entries(policies, (policy) => [policy.Name, [['ID', policy.ID], ...aboutPolicy(policy, withMeta)]])
}

export function roleText(role: Role, withMeta: boolean): string {
  const head: Pair[] = [['ID', role.ID], ['Name', role.Name], ...aboutRole(role, withMeta)]
  return joined([...pairLines(head, 13), ...grantLines(role)])
}

const aboutRole = (role: Role, withMeta: boolean): Pair[] => [
  ['Description', role.Description],
  ...stamps(role, withMeta),
]

export function rolesText(roles: readonly Role[], withMeta: boolean): string {
  return roles
    .map((role) => {
      const head: Pair[] = [['ID', role.ID], ...aboutRole(role, withMeta)]
      return joined([`${role.Name}:`, ...pairLines(head, 13, '   '), ...grantLines(role, '   ')])
    })
    .join('')
}

export function authMethodText(method: AuthMethod, withMeta: boolean): string {
  const head: Pair[] = [
    ['Name', method.Name],
    ['Type', method.Type],
    ...given('DisplayName', method.DisplayName),
    ['Description', method.Description ?? ''],
    ...given('MaxTokenTTL', method.MaxTokenTTL),
    ...given('TokenLocality', method.TokenLocality),
    ...stamps(method, withMeta),
  ]
  return `${joined(pairLines(head, 14))}Config:\n${JSON.stringify(method.Config ?? null, undefined, 2)}`
}

export function authMethodsText(methods: readonly AuthMethod[], withMeta: boolean): string {
  return entries(methods, (method) => [
    method.Name,
    [
      ['Type', method.Type],
      ...given('DisplayName', method.DisplayName),
      ['Description', method.Description ?? ''],
      ...stamps(method, withMeta),
    ],
  ])
}

export function bindingRuleText(rule: BindingRule, withMeta: boolean): string {
  return joined(pairLines([['ID', rule.ID], ...aboutRule(rule, withMeta, '     ')], 13))
}

export function bindingRulesText(rules: readonly BindingRule[], withMeta: boolean): string {
  return entries(rules, (rule) => [rule.ID, aboutRule(rule, withMeta, '      ')])
}

function aboutRule(rule: BindingRule, withMeta: boolean, indent: string): Pair[] {
  const { Name, name }: Variables = rule.BindVars ?? {}
  const variable = Name ?? name
  return [
    ['AuthMethod', rule.AuthMethod],
    ['Description', rule.Description],
    ['BindType', rule.BindType],
    ['BindName', rule.BindName],
    ...given('BindVars', variable && `\n${indent}- Name: ${variable}`),
    ['Selector', rule.Selector],
    ...stamps(rule, withMeta),
  ]
}

/** Prints each row under a line with its name. */
function entries<Row>(
  rows: readonly Row[],
  describe: (row: Row) => readonly [string, readonly Pair[]],
): string {
  return rows
    .map((row) => {
      const [name, pairs] = describe(row)
      return joined([`${name}:`, ...pairLines(pairs, 13, '   ')])
    })
    .join('')
}

function grantLines(grants: Grants, indent = ''): string[] {
  const links = (found: readonly Link[]): string[] => found.map(({ ID, Name }) => `${ID} - ${Name}`)
  const {
    Policies = [],
    Roles = [],
    ServiceIdentities = [],
    NodeIdentities = [],
    TemplatedPolicies = [],
  } = grants
  const sections: (readonly [string, readonly string[]])[] = [
    ['Policies', links(Policies)],
    ['Roles', links(Roles)],
    [
      'Service Identities',
      ServiceIdentities.map(
        ({ ServiceName, Datacenters }) => `${ServiceName} (Datacenters: ${places(Datacenters)})`,
      ),
    ],
    [
      'Node Identities',
      NodeIdentities.map(({ NodeName, Datacenter }) => `${NodeName} (Datacenter: ${Datacenter})`),
    ],
    ['Templated Policies', TemplatedPolicies.flatMap(templatedLines)],
  ]
  return sections.flatMap(([title, lines]) =>
    lines.length === 0 ? [] : [`${indent}${title}:`, ...lines.map((line) => `${indent}   ${line}`)],
  )
}

export const places = (datacenters: readonly string[] | undefined): string => datacenters?.join(', ') || 'all'

function templatedLines({ TemplateName, TemplateVariables, Datacenters }: TemplatedPolicy): string[] {
  const variable = TemplateVariables?.Name ?? TemplateVariables?.name
  return [
    TemplateName,
    ...(variable ? [`   Name: ${variable}`] : []),
    `   Datacenters: ${places(Datacenters)}`,
  ]
}

/** Go's way to print a time: `2026-12-24 07:00:00.5 +0000 UTC`. */
function goTime(text: string): string {
  const [, day, time = '', zone = 'Z'] = /^([\d-]+)T([\d:.]+)(Z|[+-][\d:]+)$/.exec(text) ?? []
  if (day === undefined) return text
  const offset = zone.replace(':', '')
  return `${day} ${time} ${zone === 'Z' ? '+0000 UTC' : `${offset} ${offset}`}`
}
