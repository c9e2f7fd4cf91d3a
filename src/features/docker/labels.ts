/** Reads the labels and variables of a container as registrator does. Pure. */
import type { Container } from './container.ts'

/** Collects problems as sentences that include a remedy. */
export type Problems = Set<string>

export interface Label {
  /** The name as users write it, such as `SERVICE_80_NAME`. */
  readonly name: string
  readonly value: string
  readonly isForPort: boolean
}

/** Keyed by the part of the name after the port, in lower case. */
export type Labels = ReadonlyMap<string, Label>

const checkKeys =
  'http http_method https https_method tcp ttl grpc grpc_use_tls tls_skip_verify script cmd ' +
  'interval timeout initial_status deregister_after'
const knownKeys = new Set([
  'name',
  'id',
  'tags',
  'ignore',
  'port',
  ...checkKeys.split(' ').map((key) => `check_${key}`),
])

export const isKnownKey = (key: string): boolean => knownKeys.has(key)

const withPort = /^(\d+)_(.*)$/
const nameOf = (fullKey: string): string => `SERVICE_${fullKey.toUpperCase()}`

/**
 * Returns the labels that apply to one port. Port-specific labels override general ones, and labels override
 * variables. Only known variables count, because others, such as `SERVICE_PASSWORD`, may hold secrets.
 */
export function labelsFor({ labels, variables }: Container, port: number | undefined): Labels {
  const general = new Map<string, Label>()
  const forPort = new Map<string, Label>()
  for (const source of [variables, labels]) {
    for (const [fullKey, value] of source) {
      const [, number, key = fullKey] = withPort.exec(fullKey) ?? []
      if (source === variables && !isKnownKey(key)) continue
      const label = { name: nameOf(fullKey), value, isForPort: number !== undefined }
      if (number === undefined) general.set(key, label)
      else if (Number(number) === port) forPort.set(key, label)
    }
  }
  return new Map([...general, ...forPort].filter(([, { value }]) => value !== ''))
}

/** The ports that have a `SERVICE_<port>_NAME`. */
export function namedPorts({ labels, variables }: Container): number[] {
  const named = [...new Map([...variables, ...labels])].filter(
    ([key, value]) => /^\d+_name$/.test(key) && value,
  )
  return named.map(([key]) => Number.parseInt(key, 10))
}

/** Whether the container has `SERVICE_NAME`, or a name for one of its ports. */
export function isNamed(container: Container): boolean {
  return labelsFor(container, undefined).has('name') || namedPorts(container).length > 0
}

/** Explains why labels that are meant to define a service do not produce one. */
export function namingProblems(container: Container): string[] {
  const keys = [...new Map([...container.variables, ...container.labels])].flatMap(([key, value]) =>
    value ? key : [],
  )
  if (labelsFor(container, undefined).has('ignore')) return []
  const withProtocol = keys.flatMap((key) => {
    const [, port] = /^(\d+)_(?:tcp|udp)_name$/.exec(key) ?? []
    return port ? `${nameOf(key)} is unknown; use SERVICE_${port}_NAME, which applies to TCP and UDP` : []
  })
  if (withProtocol.length > 0 || isNamed(container)) return withProtocol
  const meant = keys.find(
    (key) => !key.endsWith('ignore') && (container.labels.has(key) || isKnownKey(key.replace(/^\d+_/, ''))),
  )
  if (!meant) return []
  return [
    `it has ${nameOf(meant)}, but no name, so it is not registered; set SERVICE_NAME, or SERVICE_IGNORE`,
  ]
}

/** The labels that add something to the service of one port, such as `SERVICE_80_TAGS`. */
export function portDetails({ labels, variables }: Container): { name: string; port: number }[] {
  return [...new Map([...variables, ...labels])].flatMap(([fullKey, value]) => {
    const [, number, key] = withPort.exec(fullKey) ?? []
    if (!key || !value || key === 'name' || key === 'ignore') return []
    return labels.has(fullKey) || isKnownKey(key) ? { name: nameOf(fullKey), port: Number(number) } : []
  })
}

/** Commas separate tags, and `\,` is a comma within one. */
export function splitTags(text: string): string[] {
  return text.split(/(?<!\\),/).flatMap((tag) => tag.replaceAll('\\,', ',') || [])
}

export function describe({ name, value }: Label): string {
  return `${name} is ${JSON.stringify(value.length > 80 ? `${value.slice(0, 80)}…` : value)}`
}
