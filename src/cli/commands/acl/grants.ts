/** Flags for the permissions of a token or a role. */
import { readFileSync } from 'node:fs'
import type { Link } from '../../../../sdk/src/gen/api.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { buildHcl } from '../../../formats/hcl.ts'
import { parseJson } from '../../../formats/json.ts'
import { buildJson, keepMembers, Members } from '../../../formats/members.ts'
import { decodeText } from '../../../formats/text.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { wholeId } from './ids.ts'
import type { Grants, NodeIdentity, ServiceIdentity, TemplatedPolicy } from './records.ts'

export const grantFlags = {
  'policy-id': {
    kind: 'list',
    value: 'ID',
    help: 'ID of a policy, or a unique prefix; can be repeated',
  },
  'policy-name': { kind: 'list', value: 'NAME', help: 'Name of a policy; can be repeated' },
  'service-identity': {
    kind: 'list',
    value: 'NAME[:DC,DC]',
    help: 'Grant the permissions that this service needs, in these datacenters or in all; can be repeated',
  },
  'node-identity': {
    kind: 'list',
    value: 'NAME:DC',
    help: 'Grant the permissions that the agent of this node needs; can be repeated',
  },
} as const satisfies FlagTable

/** Only tokens have roles. */
export const roleFlags = {
  'role-id': { kind: 'list', value: 'ID', help: 'ID of a role, or a unique prefix; can be repeated' },
  'role-name': { kind: 'list', value: 'NAME', help: 'Name of a role; can be repeated' },
} as const satisfies FlagTable

const variable = {
  kind: 'list',
  value: 'NAME:VALUE',
  help: 'Variable of the templated policy; can be repeated',
} as const

export const templateFlags = {
  'templated-policy': {
    kind: 'text',
    value: 'NAME',
    help: 'Name of a templated policy, with its variables in -var',
  },
  'templated-policy-file': {
    kind: 'text',
    value: 'FILE',
    help: 'File with several templated policies, in HCL or JSON',
  },
  var: variable,
} as const satisfies FlagTable

export const templateChangeFlags = {
  'append-templated-policy': { kind: 'text', value: 'NAME', help: 'Add a templated policy, see -var' },
  'replace-templated-policy': {
    kind: 'text',
    value: 'NAME',
    help: 'Replace all templated policies by this one, see -var',
  },
  'append-templated-policy-file': {
    kind: 'text',
    value: 'FILE',
    help: 'Add the templated policies in this file',
  },
  'replace-templated-policy-file': {
    kind: 'text',
    value: 'FILE',
    help: 'Replace all templated policies by those in this file',
  },
  var: variable,
} as const satisfies FlagTable

export type GrantValues = FlagValues<typeof grantFlags & typeof roleFlags>

/** The values of the flags; undefined for omitted ones. */
export async function grantsOf(api: AgentApi, flags: GrantValues): Promise<Grants> {
  const policies = { ids: flags['policy-id'], names: flags['policy-name'] }
  const roles = { ids: flags['role-id'], names: flags['role-name'] }
  const services = flags['service-identity']?.map(serviceIdentity)
  const nodes = flags['node-identity']?.map(nodeIdentity)
  return {
    ...((policies.ids || policies.names) && { Policies: await linksOf(api, 'policy', policies) }),
    ...((roles.ids || roles.names) && { Roles: await linksOf(api, 'role', roles) }),
    ...(services && { ServiceIdentities: services }),
    ...(nodes && { NodeIdentities: nodes }),
  }
}

interface Named {
  readonly ids?: readonly string[] | undefined
  readonly names?: readonly string[] | undefined
}

async function linksOf(
  api: AgentApi,
  kind: 'policy' | 'role',
  { ids = [], names = [] }: Named,
): Promise<readonly Link[]> {
  const whole = await Promise.all(ids.map((id) => wholeId(api, kind, id)))
  return [...names.map((name) => ({ Name: name })), ...whole.map((id) => ({ ID: id }))]
}

function serviceIdentity(text: string): ServiceIdentity {
  const [name = '', datacenters, ...more] = text.split(':')
  if (more.length > 0)
    throw new CliError(`Malformed -service-identity argument: "${text}", expecting NAME or NAME:DC,DC`)
  return { ServiceName: name, ...(datacenters !== undefined && { Datacenters: datacenters.split(',') }) }
}

function nodeIdentity(text: string): NodeIdentity {
  const [name = '', datacenter, ...more] = text.split(':')
  if (datacenter === undefined || more.length > 0) {
    throw new CliError(`Malformed -node-identity argument: "${text}", expecting NAME:DC`)
  }
  return { NodeName: name, Datacenter: datacenter }
}

interface Templates {
  readonly name?: string | undefined
  readonly file?: string | undefined
  readonly variables: readonly string[] | undefined
}

/** Undefined if neither a name nor a file is given. */
export function templatedPolicies({
  name,
  file,
  variables = [],
}: Templates): readonly TemplatedPolicy[] | undefined {
  if (name && file) {
    throw new CliError(
      'A templated policy and a file of them cannot be combined; put all of them into the file',
    )
  }
  if (file) return readTemplates(file)
  if (!name) return undefined
  const pairs = variables.map((text) => {
    const [key = '', value, ...more] = text.split(':')
    if (value !== undefined && more.length === 0) return [key, value] as const
    throw new CliError(`malformed -var argument: "${text}", expecting VariableName:Value`)
  })
  return [templatedPolicy(name, Object.fromEntries(pairs))]
}

function templatedPolicy(name: string, variables: Readonly<Record<string, unknown>>): TemplatedPolicy {
  const unknown = Object.keys(variables).find((key) => key.toLowerCase() !== 'name')
  if (unknown !== undefined) throw new CliError(`${name} has no variable ${unknown}; there is only Name`)
  const [value] = Object.values(variables)
  if (value === undefined) return { TemplateName: name }
  if (typeof value !== 'string') throw new CliError(`the variable Name of ${name} must be a string`)
  return { TemplateName: name, TemplateVariables: { Name: value } }
}

/** `TemplatedPolicy "builtin/service" { Name = "web" }`, several times. */
function readTemplates(file: string): readonly TemplatedPolicy[] {
  try {
    const text = decodeText(readFileSync(file))
    const isJson = text.trimStart().startsWith('{')
    if (isJson) parseJson(text)
    const content = (isJson ? buildJson : buildHcl)(text, keepMembers) as Members
    return content.all
      .flatMap(([key, groups]) => (key.toLowerCase() === 'templatedpolicy' ? [groups].flat() : []))
      .flatMap(membersOf)
      .flatMap(([name, blocks]) =>
        [blocks].flat().map((block) => templatedPolicy(name, Object.fromEntries(membersOf(block)))),
      )
  } catch (error) {
    if (error instanceof CliError) throw error
    throw new CliError(`cannot use ${file}: ${(error as Error).message}`)
  }
}

const membersOf = (block: unknown): Members['all'] => (block instanceof Members ? block.all : [])

type TemplateChanges = FlagValues<typeof templateChangeFlags>

/** The templated policies of the record after applying the flags. */
export function changedTemplates(
  before: readonly TemplatedPolicy[] | undefined,
  flags: TemplateChanges,
): readonly TemplatedPolicy[] | undefined {
  const variables = flags.var
  const added = templatedPolicies({
    name: flags['append-templated-policy'],
    file: flags['append-templated-policy-file'],
    variables,
  })
  const replaced = templatedPolicies({
    name: flags['replace-templated-policy'],
    file: flags['replace-templated-policy-file'],
    variables,
  })
  if (added && replaced) {
    throw new CliError('Templated policies can be appended or replaced, not both; use one kind of flag')
  }
  return replaced ?? (added ? [...(before ?? []), ...added] : before)
}

/** Adds new items. An added identity replaces one for the same service. */
export function joinedGrants(before: Grants, added: Grants): Grants {
  const services = added.ServiceIdentities ?? []
  const isReplaced = ({ ServiceName }: ServiceIdentity): boolean =>
    services.some((service) => service.ServiceName === ServiceName)
  return {
    Policies: joinedLinks(before.Policies, added.Policies),
    Roles: joinedLinks(before.Roles, added.Roles),
    ServiceIdentities: [...(before.ServiceIdentities ?? []).filter((each) => !isReplaced(each)), ...services],
    NodeIdentities: [...(before.NodeIdentities ?? []), ...(added.NodeIdentities ?? [])],
  }
}

const joinedLinks = (before: readonly Link[] = [], added: readonly Link[] = []): readonly Link[] => [
  ...before,
  ...added.filter(
    ({ ID, Name }) => !before.some((link) => (ID === undefined ? link.Name === Name : link.ID === ID)),
  ),
]
