/** Consul's templated policies: rules that only need the name of a service or a node. */
import { reservedIdPrefix } from './built-in.ts'

export interface PolicyTemplate {
  readonly name: string
  readonly id: string
  readonly description: string
  /** HCL with `{{.Name}}` where the name belongs. */
  readonly template: string
  /** JSON Schema of its variables; empty if it takes none. */
  readonly schema: string
}

const nameSchema = JSON.stringify(
  {
    type: 'object',
    properties: { name: { type: 'string', $ref: '#/definitions/min-length-one' } },
    required: ['name'],
    definitions: { 'min-length-one': { type: 'string', minLength: 1 } },
  },
  undefined,
  2,
)

const block = (head: string, level: string): string => `${head} {\n  policy = "${level}"\n}\n`
const readsNodes = block('node_prefix ""', 'read')
const readsServices = block('service_prefix ""', 'read')
const writesNamed = block('service "{{.Name}}"', 'write')

export const policyTemplates: readonly PolicyTemplate[] = [
  {
    name: 'builtin/service',
    id: `${reservedIdPrefix}03`,
    description: 'Register a service and its sidecar proxy, and find all other services',
    template: writesNamed + block('service "{{.Name}}-sidecar-proxy"', 'write') + readsServices + readsNodes,
    schema: nameSchema,
  },
  {
    name: 'builtin/node',
    id: `${reservedIdPrefix}04`,
    description: 'Register a node, such as that of an agent, and find all services',
    template: block('node "{{.Name}}"', 'write') + readsServices,
    schema: nameSchema,
  },
  {
    name: 'builtin/dns',
    id: `${reservedIdPrefix}05`,
    description: 'Answer DNS questions about all services, nodes and prepared queries',
    template: readsNodes + readsServices + block('query_prefix ""', 'read'),
    schema: '',
  },
  {
    name: 'builtin/nomad-server',
    id: `${reservedIdPrefix}06`,
    description: 'What a Nomad server needs',
    template: `acl = "write"\n${block('agent_prefix ""', 'read')}${readsNodes}${block('service_prefix ""', 'write')}`,
    schema: '',
  },
  {
    name: 'builtin/nomad-client',
    id: `${reservedIdPrefix}09`,
    description: 'What a Nomad client needs',
    template:
      block('agent_prefix ""', 'read') +
      readsNodes +
      block('service_prefix ""', 'write') +
      block('key_prefix ""', 'read'),
    schema: '',
  },
  {
    name: 'builtin/api-gateway',
    id: `${reservedIdPrefix}08`,
    description: 'What an API gateway needs',
    template: `mesh = "read"\n${readsNodes}${readsServices}${writesNamed}`,
    schema: nameSchema,
  },
]

const templatesByName = new Map(policyTemplates.map((template) => [template.name, template]))

export function policyTemplate(name: string): PolicyTemplate | undefined {
  return templatesByName.get(name)
}

/** Names of service and node identities are more restricted than names in the catalog. */
export function isIdentityName(name: string): boolean {
  return name.length <= 256 && /^[a-z0-9](?:[a-z0-9_-]*[a-z0-9])?$/.test(name)
}

/** Why the variables do not fit the template; undefined if they do. */
export function invalidVariables(template: PolicyTemplate, name: string): string | undefined {
  if (template.schema === '') return undefined
  if (name === '') return `${template.name} needs the variable Name`
  const isIdentity = template.name === 'builtin/service' || template.name === 'builtin/node'
  if (!isIdentity || isIdentityName(name)) return undefined
  const kind = template.name.slice('builtin/'.length)
  return `${kind} identity ${JSON.stringify(name)} has an invalid name. Only lowercase alphanumeric characters, '-' and '_' are allowed`
}

/** The rules as HCL. */
export function fillIn({ template }: PolicyTemplate, name: string): string {
  return template.replaceAll('{{.Name}}', () => JSON.stringify(name).slice(1, -1))
}
