/** Helpers that build small pieces of Envoy's JSON configuration. */
import { typeUrl, type EnvoyJson, type Resource, type ResourceType, type Withdrawal } from './resource.ts'

/** The config source for referenced resources: the same ADS stream that delivered the referring resource. */
export const ads: EnvoyJson = { ads: {}, resource_api_version: 'V3' }

export const extensionType = (message: string): string => typeUrl(`envoy.extensions.${message}`)

/** A filter, a transport socket or the like. `message` is its name below `envoy.extensions`. */
export function extension(name: string, message: string, fields: EnvoyJson = {}): EnvoyJson {
  return { name, typed_config: { '@type': extensionType(message), ...fields } }
}

export function resource(type: ResourceType, name: string, fields: EnvoyJson): Resource {
  return { type, name, json: { [type === 'endpoints' ? 'cluster_name' : 'name']: name, ...fields } }
}

/** Serializes security-relevant settings as the `rules` of a `Withdrawal`. Unset and empty settings are ignored. */
export function rulesText(settings: readonly unknown[]): string {
  const isEmpty = (value: unknown): boolean =>
    !value || (typeof value === 'object' && Object.values(value).every(isEmpty))
  return isEmpty(settings)
    ? ''
    : JSON.stringify(settings, (_, value: unknown) => (isEmpty(value) ? undefined : value))
}

export const withdrawal = (services: readonly string[], rules: string): Withdrawal => ({
  kind: 'withdraw',
  services,
  rules,
})

/** A negative duration turns a timeout off, as 0 does. */
export function duration(ms: number | undefined): string | undefined {
  if (ms === undefined) return undefined
  return `${(Math.min(Math.max(ms, 0), 1e12) / 1000).toFixed(6).replace(/\.?0{1,6}$/, '')}s`
}

/** For fields in which 0 selects Envoy's default. */
export const unlessZero = (value: number | undefined): number | undefined => (value === 0 ? undefined : value)

export const uint32 = (value: number | undefined): number | undefined =>
  value === undefined ? undefined : Math.min(Math.max(Math.round(value), 0), 2 ** 32 - 1)

export const socketAddress = (address: string, port: number): EnvoyJson => ({
  socket_address: { address, port_value: port },
})

export const regex = (pattern: string): EnvoyJson => ({ safe_regex: { regex: pattern } })

/** RE2 accepts a backslash before any punctuation, but not all of the escapes that `RegExp.escape` produces. */
export const escapeRegex = (text: string): string => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')

/** Keeps the first item for each key. Envoy rejects a whole update if it contains a duplicate name. */
export function distinct<T>(items: Iterable<T>, keyOf: (item: T) => string): T[] {
  const first = new Map<string, T>()
  for (const item of items) {
    const key = keyOf(item)
    if (!first.has(key)) first.set(key, item)
  }
  return [...first.values()]
}
