/** The description as pages of the manual. */
import type { RetryPolicy } from '../../src/ports/route.ts'
import { anchorOf } from '../anchor.ts'
import { code, table } from '../markdown.ts'
import {
  endpoints,
  schemasOf,
  sharedErrors,
  sharedHeaders,
  sharedParameters,
  topics,
  type Endpoint,
} from './endpoints.ts'
import { json, type Topic } from './operation.ts'
import {
  components,
  fieldsOf,
  nameOf,
  namesIn,
  object,
  optional,
  partsOf,
  type Field,
  type Schema,
} from './schema.ts'

/** Each named schema is described on the first page that uses it. */
const homes = new Map<string, Topic>()
for (const endpoint of endpoints)
  for (const name of schemasOf(endpoint).flatMap(namesIn))
    if (!homes.has(name)) homes.set(name, endpoint.topic)

const paragraphs = (...parts: readonly (string | undefined)[]): string => parts.filter(Boolean).join('\n\n')

const formatNames: Readonly<Record<string, string>> = {
  'date-time': 'time',
  'go-duration': 'duration',
  byte: 'base64',
  binary: 'bytes',
  presence: 'switch',
}

function typeOf(schema: Schema): string {
  const name = nameOf(schema)
  if (name) return `[${name}](${homes.get(name)?.name}.md#${anchorOf(name)})`
  if (schema.enum) return schema.enum.map((each) => code(each || '""')).join(', ')
  const parts = partsOf(schema).map(typeOf).join(' or ')
  if (parts) return schema.anyOf ? parts : `${schema.items ? 'list' : 'map'} of ${parts}`
  return formatNames[schema.format ?? ''] ?? schema.type ?? ''
}

function fieldTable(title: string, fields: readonly Field[]): string {
  const rows = fields.map(({ path, schema, isRequired }) => [
    isRequired ? `**${code(path)}**` : code(path),
    typeOf(schema),
    schema.description ?? '',
  ])
  return rows.length > 0 ? table([title, 'Type', 'Meaning'], rows) : ''
}

const retries: Readonly<Record<RetryPolicy, string>> = {
  stamped: 'yes, and takes effect at most once',
  always: 'yes, since repeating it is harmless',
  'after-loss': 'after a lost connection, and may run twice',
  never: 'no',
}

function factsOf({ permission, shared, route }: Endpoint): string {
  const options = Object.entries({
    dc: '`dc`',
    ns: '`ns`',
    index: 'blocking queries',
    stale: 'consistency modes',
  })
    .filter(([name]) => shared.parameters.includes(name))
    .map(([, words]) => words)
  return [
    `- Permission: ${permission}`,
    ...(options.length > 0 ? [`- [Supports](../endpoints.md#shared-parameters): ${options.join(', ')}`] : []),
    ...(route.isWrite && route.answeredBy !== 'this-agent'
      ? [`- [Retried](../failover.md#retried-writes): ${retries[route.retry ?? 'never']}`]
      : []),
    ...(route.exposes ? ['- Only in Proconsul'] : []),
  ].join('\n')
}

/** Objects and lists stay on one line if they fit. */
function compactJson(value: unknown, indent = ''): string {
  const line = JSON.stringify(value, undefined, 1).replace(/,\n */g, ', ').replace(/\n */g, '')
  if (line.length <= 100 || typeof value !== 'object' || value === null) return line
  const isList = Array.isArray(value)
  const members = Object.entries(value).map(
    ([key, each]) => `${indent}  ${isList ? '' : `"${key}": `}${compactJson(each, `${indent}  `)}`,
  )
  return `${isList ? '[' : '{'}\n${members.join(',\n')}\n${indent}${isList ? ']' : '}'}`
}

function examplesOf({ method, path, examples }: Endpoint): string | undefined {
  const commands = examples?.map(({ target = path, body }) => {
    const data = body === undefined ? '' : ` -d '${typeof body === 'string' ? body : compactJson(body)}'`
    return `curl ${method === 'GET' ? '' : `-X ${method} `}'http://127.0.0.1:8500${target}'${data}`
  })
  return commands && ['```', ...commands, '```'].join('\n')
}

const headerTable = (headers: Readonly<Record<string, string>>): string =>
  table(
    ['Response header', 'Meaning'],
    Object.entries(headers).map(([name, meaning]) => [code(name), meaning]),
  )

function sectionOf(endpoint: Endpoint): string {
  const { summary, request, details, ownParameters, body, isBodyOptional, responses, headers } = endpoint
  const statuses = Object.entries(responses).map(([status, { description, content }]) => {
    const forms = Object.entries(content).map(([type, schema]) =>
      type === json ? typeOf(schema) : code(type),
    )
    return [status, forms.join(' or ') || 'empty', description]
  })
  return paragraphs(
    `## ${summary}`,
    code(request),
    details,
    factsOf(endpoint),
    examplesOf(endpoint),
    fieldTable('Parameter', ownParameters),
    body && `${isBodyOptional ? 'Optional body' : 'Body'}: ${typeOf(body)}. ${body.description ?? ''}`.trim(),
    body && fieldTable('Body field', fieldsOf(body)),
    table(['Status', 'Body', 'Meaning'], statuses),
    fieldTable('Response field', fieldsOf(responses[200]?.content[json] ?? {})),
    headers && headerTable(headers),
  )
}

function schemaSection(name: string): string {
  const schema = components.get(name) ?? {}
  return paragraphs(
    `### ${name}`,
    schema.description,
    schema.properties ? fieldTable('Field', fieldsOf(schema)) : typeOf(schema),
  )
}

const contents = ({ operations }: Topic, page = ''): string =>
  table(
    ['Request', 'Purpose'],
    operations.map(({ request, summary }) => [code(request), `[${summary}](${page}#${anchorOf(summary)})`]),
  )

export function pageOf(topic: Topic): string {
  const names = [...homes].flatMap(([name, home]) => (home === topic ? name : []))
  return `${paragraphs(
    '<!-- Generated by scripts/docs.ts from scripts/api/. Do not edit. -->',
    `# ${topic.title}`,
    topic.introduction,
    '**Bold** fields are required in a request, and always present in a response. [The overview](../endpoints.md) explains types, shared parameters and errors.',
    contents(topic),
    ...endpoints.filter((each) => each.topic === topic).map(sectionOf),
    ...(names.length > 0 ? ['## Types', ...names.map(schemaSection)] : []),
  )}\n`
}

/** The generated parts of `docs/endpoints.md`. */
export const overviewParts: Readonly<Record<string, string>> = {
  'API topics': topics.map(({ name, title }) => `- [${title}](api/${name}.md)`).join('\n'),
  'shared parameters': paragraphs(
    fieldTable('Parameter', fieldsOf(object(optional(sharedParameters)))),
    headerTable(sharedHeaders),
  ),
  'shared errors': table(['Status', 'Meaning'], Object.entries(sharedErrors)),
  endpoints: paragraphs(
    ...topics.flatMap((topic) => [`### ${topic.title}`, contents(topic, `api/${topic.name}.md`)]),
  ),
}
