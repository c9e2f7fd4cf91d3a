/** Watches: which data to follow, and what to run after a change. */
import { defaultNamespace, namespaceFault } from '../domain/namespace.ts'
import { withoutLogin } from '../net/without-login.ts'
import { formatDurationMs, parseDurationMs } from '../base/duration.ts'
import { nearest } from '../formats/nearest.ts'
import { reportUnnamed } from './namespace.ts'
import type { Resolver } from './resolver.ts'
import { setting } from './setting.ts'
import { isObject, type Block } from './values.ts'

/** The data to follow. Each type corresponds to one endpoint of the HTTP API, which is queried repeatedly. */
export type Subject = Endpoint & { readonly filter?: string }

type Endpoint =
  | { readonly type: 'key'; readonly key: string }
  | { readonly type: 'keyprefix'; readonly prefix: string }
  | { readonly type: 'services' | 'nodes' | 'connect_roots' }
  | {
      readonly type: 'service'
      readonly service: string
      readonly tags: readonly string[]
      readonly passingOnly: boolean
    }
  /** For one service, for one state, or for everything. */
  | { readonly type: 'checks'; readonly service: string | undefined; readonly state: string | undefined }
  | { readonly type: 'event'; readonly name: string | undefined }
  | { readonly type: 'connect_leaf'; readonly service: string }
  /** A service of the agent itself. */
  | { readonly type: 'agent_service'; readonly serviceId: string }

/** Runs after a change. The data is sent to the standard input, or in the body of the request. */
export type WatchHandler =
  | { readonly kind: 'program'; readonly args: readonly string[] }
  /** A command for the shell. */
  | { readonly kind: 'shell'; readonly line: string }
  | {
      readonly kind: 'http'
      readonly url: string
      readonly method: string
      readonly headers: Readonly<Record<string, readonly string[]>>
      readonly timeoutMs: number
      readonly tlsSkipVerify: boolean
    }

export interface Watch {
  readonly subject: Subject
  /** If undefined, the datacenter of the agent. */
  readonly datacenter: string | undefined
  /** If undefined, the agent's default. */
  readonly namespace?: string
  readonly token: string | undefined
  readonly stale: boolean
  readonly handler: WatchHandler
}

type Json = Readonly<Record<string, unknown>>

/** The fields of each type, besides the common ones. */
const fieldsOf = {
  key: ['key'],
  keyprefix: ['prefix'],
  services: ['filter'],
  nodes: ['filter'],
  service: ['service', 'tag', 'passingonly', 'filter'],
  checks: ['service', 'state', 'filter'],
  event: ['name'],
  connect_roots: [],
  connect_leaf: ['service'],
  agent_service: ['service_id'],
} as const satisfies Readonly<Record<Subject['type'], readonly string[]>>

const commonFields = [
  'type',
  'datacenter',
  'namespace',
  'token',
  'stale',
  'args',
  'handler',
  'handler_type',
  'http_handler_config',
]

/** Reads a watch from a configuration file. Throws an error with a message if it is invalid. */
export function readWatch(json: Json): Watch {
  const [subject, namespace] = [readSubject(json), namespaceOf(json)]
  if (isOnlyInDefault(subject) && (namespace ?? defaultNamespace) !== defaultNamespace)
    throw new Error(
      `${subject.type} exists only in the namespace default, not in "${namespace}"; remove namespace`,
    )
  return {
    subject,
    ...(namespace !== undefined && { namespace }),
    datacenter: text(json, 'datacenter'),
    token: text(json, 'token'),
    stale: flag(json, 'stale'),
    handler: handlerOf(json),
  }
}

/** Throws an error with a message if it is invalid. */
export function readSubject(json: Json): Subject {
  const type = typeOf(json)
  refuseUnknownFields(json, [...commonFields, ...fieldsOf[type]])
  const filter = text(json, 'filter')
  return { ...subjectOf(type, json), ...(filter && { filter }) }
}

/** Events and the mesh ignore the agent's default. */
export const isOnlyInDefault = ({ type }: Subject): boolean => type === 'event' || type === 'connect_leaf'

export function namespaceOf(json: Json): string | undefined {
  const name = text(json, 'namespace')
  const fault = name && namespaceFault(name)
  if (fault) throw new Error(fault)
  return name
}

export function refuseUnknownFields(json: Json, known: readonly string[]): void {
  const unknown = Object.keys(json).find((name) => !known.includes(name))
  if (unknown !== undefined) {
    const meant = nearest(unknown, known)
    throw new Error(
      `Invalid parameters: [${unknown}]${meant === undefined ? '' : `; did you mean ${meant}?`}`,
    )
  }
}

function typeOf(json: Json, featureTypes: readonly string[] = []): Subject['type'] {
  const type = text(json, 'type')
  if (type === undefined) throw new Error('Watch type must be specified')
  if (Object.hasOwn(fieldsOf, type)) return type as Subject['type']
  const names = [...Object.keys(fieldsOf), ...featureTypes].join(', ')
  throw new Error(`Unsupported watch type: ${type}; expected one of ${names}`)
}

function subjectOf(type: Subject['type'], json: Json): Subject {
  switch (type) {
    case 'key':
      return { type, key: required(json, 'key', 'Must specify a single key to watch') }
    case 'keyprefix':
      return { type, prefix: required(json, 'prefix', 'Must specify a single prefix to watch') }
    case 'service': {
      const service = required(json, 'service', 'Must specify a single service to watch')
      return { type, service, tags: texts(json, 'tag'), passingOnly: flag(json, 'passingonly') }
    }
    case 'checks': {
      const [service, state] = [text(json, 'service'), text(json, 'state')]
      if (service !== undefined && state !== undefined) throw new Error('Cannot specify service and state')
      return { type, service, state }
    }
    case 'event':
      return { type, name: text(json, 'name') }
    case 'connect_leaf':
      return { type, service: required(json, 'service', 'Must specify the service of the certificate') }
    case 'agent_service':
      return { type, serviceId: required(json, 'service_id', 'Must specify the service_id to watch') }
    default:
      return { type }
  }
}

export function handlerOf(json: Json): WatchHandler {
  const kind = text(json, 'handler_type') ?? (json['http_handler_config'] === undefined ? 'script' : 'http')
  if (kind === 'http') return httpHandler(json['http_handler_config'])
  if (kind !== 'script')
    throw new Error(`Handler type '${kind}' not recognized; expected one of script, http`)
  const [args, line] = [texts(json, 'args'), text(json, 'handler')]
  if (args.length > 0 && line !== undefined) throw new Error('Only one watch handler allowed')
  if (line !== undefined) return { kind: 'shell', line }
  if (args.length === 0) throw new Error('Must define a watch handler, as args = ["/bin/PROGRAM"]')
  return { kind: 'program', args }
}

const httpFields = ['path', 'method', 'timeout', 'header', 'tls_skip_verify']

function httpHandler(given: unknown): WatchHandler {
  const [json = {}] = [given].flat() as unknown[]
  if (!isObject(json)) throw new Error('http_handler_config: expected an object such as {"path": "http://…"}')
  const unknown = Object.keys(json).find((name) => !httpFields.includes(name))
  if (unknown !== undefined) throw new Error(`http_handler_config: unknown field ${unknown}`)
  const url = required(json, 'path', 'http_handler_config: Requires path to be set')
  if (!/^https?:\/\//i.test(url) || !URL.canParse(url)) {
    // The path of a webhook is often its secret.
    const shown = withoutLogin(url).replace(/(?<=[^:/][/?])[^/][^]*/, '…')
    throw new Error(`http_handler_config.path: expected an http:// or https:// URL, got "${shown}"`)
  }
  return {
    kind: 'http',
    url,
    method: text(json, 'method') ?? 'POST',
    headers: headersOf(json['header']),
    timeoutMs: timeoutOf(json),
    tlsSkipVerify: flag(json, 'tls_skip_verify'),
  }
}

const defaultTimeoutMs = 10_000

function timeoutOf(json: Json): number {
  const timeout = text(json, 'timeout')
  if (timeout === undefined) return defaultTimeoutMs
  const ms = parseDurationMs(timeout)
  if (ms !== undefined && ms > 0) return ms
  const example = formatDurationMs(defaultTimeoutMs)
  throw new Error(`http_handler_config.timeout: "${timeout}": expected a duration such as ${example}`)
}

function headersOf(given: unknown): Readonly<Record<string, readonly string[]>> {
  const [json = {}] = [given ?? {}].flat() as unknown[]
  if (!isObject(json)) throw new Error('http_handler_config.header: expected lists of strings by name')
  return Object.fromEntries(Object.keys(json).map((name) => [name, texts(json, name)]))
}

/** Undefined if it is absent or empty. */
export function text(json: Json, name: string): string | undefined {
  const value = json[name] ?? ''
  if (typeof value === 'string') return value || undefined
  throw new Error(`${name}: expected a string, got ${JSON.stringify(value)}`)
}

function required(json: Json, name: string, sentence: string): string {
  const value = text(json, name)
  if (value === undefined) throw new Error(sentence)
  return value
}

/** Accepts a single string as a one-element list. */
function texts(json: Json, name: string): readonly string[] {
  const value = [json[name] ?? []].flat()
  if (value.every((each) => typeof each === 'string')) return value.filter((each) => each !== '')
  throw new Error(`${name}: expected a list of strings, got ${JSON.stringify(value)}`)
}

function flag(json: Json, name: string): boolean {
  const value = json[name] ?? false
  if (typeof value === 'boolean') return value
  throw new Error(`${name}: expected true or false, got ${JSON.stringify(value)}`)
}

export const watches = setting('watches', {
  kind: 'blocks',
  help: 'Handlers to run when watched data changes',
  example: '[{ type = "key", key = "port", args = ["/usr/local/bin/render"] }]',
  reloads: true,
  convert: readWatches,
})

function readWatches(blocks: readonly Block[], resolver: Resolver): readonly Watch[] {
  const { problems, choices } = resolver
  const featureTypes = choices.schema.features.flatMap(({ watchTypes = [] }) => watchTypes)
  return blocks.flatMap((block) => {
    const { type } = block
    if (featureTypes.some((each) => each === type)) return []
    try {
      typeOf(block, featureTypes)
      const watch = readWatch(block)
      const { subject, namespace } = watch
      const dependsOnNamespace = !isOnlyInDefault(subject) && subject.type !== 'connect_roots'
      if (dependsOnNamespace && !namespace)
        reportUnnamed(resolver, `watch ${JSON.stringify(subject)} in ${choices.fileOf(block)}`)
      return [watch]
    } catch (error) {
      problems.push(`Failed to parse watch (${JSON.stringify({ type })}): ${(error as Error).message}`)
      return []
    }
  })
}
