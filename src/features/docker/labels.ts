/** Reads the labels and variables of a container as registrator does. Pure. */
import type { Container } from './container.ts'

/** Collects what is wrong, as sentences with a remedy. */
export type Problems = Set<string>

export interface Label {
  /** As users write it, such as `SERVICE_80_NAME`. */
  readonly name: string
  readonly value: string
  readonly isForPort: boolean
}

/** By the part of the name after the port, in lower case. */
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
 * The labels that apply to one port. Those for the port override general ones, and labels override variables. Only variables
 * with a known meaning count, because others such as `SERVICE_PASSWORD` hold secrets.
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
