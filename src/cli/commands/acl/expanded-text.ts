/** Formats a token with the rules of all its policies, like Consul. */
import type { ExpandedToken, Link, Policy, Role } from '../../../../sdk/src/gen/api.ts'
import { fillIn, policyTemplate } from '../../../access/templates.ts'
import type { Grants, NodeIdentity, ServiceIdentity, TemplatedPolicy } from './records.ts'
import { places, tokenHead } from './text.ts'

const tab = '\t'

export function expandedText(token: ExpandedToken, withMeta: boolean): string {
  const policies = new Map((token.ExpandedPolicies ?? []).map((policy) => [policy.ID, policy]))
  const roles = new Map((token.ExpandedRoles ?? []).map((role) => [role.ID, role]))
  const lines = [
    ...tokenHead(token, withMeta),
    ...grantLines(token, policies),
    ...section('Roles', token.Roles, (link) => roleLines(roles.get(link.ID ?? ''), policies)),
    '=== End of Authorizer Layer 0: Token ===',
    '=== Start of Authorizer Layer 2: Agent Configuration Defaults (Inherited) ===',
    'Description: Defined at request-time by the agent that resolves the ACL token; other agents may have different configuration defaults',
    `Resolved By Agent: ${JSON.stringify(token.ResolvedByAgent)}`,
    '',
    `Default Policy: ${token.AgentACLDefaultPolicy}`,
    `${tab}Description: Backstop rule used if no preceding layer has a matching rule (refer to default_policy option in agent configuration)`,
    '',
    `Down Policy: ${token.AgentACLDownPolicy}`,
    `${tab}Description: Defines what to do if this Token's information cannot be read from the primary_datacenter (refer to down_policy option in agent configuration)`,
    '',
  ]
  return lines.map((line) => `${line}\n`).join('')
}

type Policies = ReadonlyMap<string, Policy>

function grantLines(grants: Grants, policies: Policies): string[] {
  return [
    ...section('Policies', grants.Policies, (link) => policyLines(link, policies)),
    ...section('Service Identities', grants.ServiceIdentities, serviceLines),
    ...section('Node Identities', grants.NodeIdentities, nodeLines),
    ...section('Templated Policies', grants.TemplatedPolicies, templatedLines),
  ]
}

function section<Row>(
  title: string,
  rows: readonly Row[] | undefined,
  describe: (row: Row) => string[],
): string[] {
  if (!rows || rows.length === 0) return []
  return [`${title}:`, ...rows.flatMap(describe).map(indented)]
}

const indented = (line: string): string => (line === '' ? '' : tab + line)

function policyLines({ ID = '', Name = '' }: Link, policies: Policies): string[] {
  const { Description = '', Rules = '' } = policies.get(ID) ?? {}
  return [`Policy Name: ${Name}`, `${tab}ID: ${ID}`, ...rulesLines(Description, Rules)]
}

function rulesLines(description: string, rules: string): string[] {
  return [
    `${tab}Description: ${description}`,
    `${tab}Rules:`,
    ...rules.split('\n').map((line) => indented(indented(line))),
    '',
  ]
}

const serviceLines = ({ ServiceName, Datacenters }: ServiceIdentity): string[] => [
  `Name: ${ServiceName} (Datacenters: ${places(Datacenters)})`,
  ...impliedLines('builtin/service', ServiceName),
]

const nodeLines = ({ NodeName, Datacenter }: NodeIdentity): string[] => [
  `Name: ${NodeName} (Datacenter: ${Datacenter})`,
  ...impliedLines('builtin/node', NodeName),
]

function templatedLines({ TemplateName, TemplateVariables, Datacenters }: TemplatedPolicy): string[] {
  const name = TemplateVariables?.Name ?? TemplateVariables?.name ?? ''
  return [
    TemplateName,
    ...(name === '' ? [] : [`${tab}Name: ${name}`]),
    `${tab}Datacenters: ${places(Datacenters)}`,
    ...impliedLines(TemplateName, name),
  ]
}

function impliedLines(templateName: string, name: string): string[] {
  const template = policyTemplate(templateName)
  const description = `synthetic policy generated from templated policy: ${templateName}`
  return rulesLines(description, template ? fillIn(template, name).trimEnd() : '')
}

function roleLines(role: Role | undefined, policies: Policies): string[] {
  if (!role) return []
  return [
    `Role Name: ${role.Name}`,
    `${tab}ID: ${role.ID}`,
    `${tab}Description: ${role.Description}`,
    ...grantLines(role, policies).map(indented),
  ]
}
