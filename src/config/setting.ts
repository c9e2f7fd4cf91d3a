/**
 * Declares settings. A section is a plain object with the shape of its part of the configuration, and each of its
 * fields is a `setting`, a `rule` across settings, or another section.
 */
import { formatDurationMs, parseDurationMs } from '../base/duration.ts'
import type { Flag } from './flags.ts'
import type { Resolver } from './resolver.ts'
import type { Kind, ValueOf } from './values.ts'

/** Fields of `DebugConfig` by Consul's names. A name with a dot, such as `Logging.LogJSON`, is nested. */
export type DebugFields = Readonly<Record<string, unknown>>

/** Consul's name for the value in `DebugConfig`, or a function if Consul shows it in another form. */
type Debug<T> = string | ((value: T) => DebugFields)

/** One value of the configuration. */
export interface Field<T = unknown> {
  /** The settings that determine this field. */
  readonly settings: readonly Setting[]
  /** Whether a running agent takes the new value after a reload. */
  readonly reloads: boolean
  /** Reports problems to the resolver. Call `resolver.get`, which runs this only once. */
  resolve(resolver: Resolver): T
  debug(value: T): DebugFields
}

export interface Section {
  readonly [name: string]: Field | Section
}

/** The type of the values of a field or a section. */
export type Resolved<S> = S extends Field<infer T> ? T : { readonly [Name in keyof S]: Resolved<S[Name]> }

/** Entries write durations as users do: `10s`. */
type Literal<K extends Kind> = K extends 'duration' ? string : ValueOf[K]
type Bound<K extends Kind> = K extends 'duration' ? string | 0 : K extends 'number' | 'rate' ? number : never
type Default<K extends Kind> = Literal<K> | ((resolver: Resolver) => ValueOf[K] | undefined)

interface Entry<K extends Kind> {
  readonly kind: K
  /** Describes the default: what a constant means (`no limit`), or what a function derives it from (`same as -bind`). */
  readonly defaultMeans?: string
  /** Replaces the default with `-dev`. */
  readonly inDev?: Literal<K>
  /** The value 0 selects the default, as in Consul. An empty text always does. */
  readonly zeroIsDefault?: true
  readonly min?: Bound<K>
  readonly max?: Bound<K>
  /** Without dashes. Users can set a setting without a flag only in files. */
  readonly flag?: string
  /** The placeholder for the flag's value in `-help`, such as `ADDRESS`. */
  readonly value?: string
  /** One sentence, without the default and without a full stop. */
  readonly help: string
  /** A value in HCL for the manual. Booleans need none. */
  readonly example?: string
  /** Deprecated keys that files may use instead. */
  readonly olderNames?: readonly string[]
  readonly reloads?: true
  /** Other agents validate the setting, and warn that it has no effect on them. */
  readonly only?: 'servers' | 'clients'
}

export interface Setting<K extends Kind = Kind, T = unknown> extends Field<T> {
  /** The name in files, with dots between blocks: `limits.kv_versions`. */
  readonly key: string
  readonly kind: K
  readonly entry: Entry<Kind> & { readonly default?: unknown }
}

/** Without a default, booleans are false, collections are empty, and other values are undefined. */
const empty = { boolean: false, list: [], pairs: {}, blocks: [] } as const

type Plain<K extends Kind, D> = K extends keyof typeof empty
  ? ValueOf[K]
  : ValueOf[K] | (undefined extends (D extends (resolver: Resolver) => infer R ? R : D) ? undefined : never)

/** Turns a value into what the code needs, and reports a bad one to the resolver. */
export type Convert<From, To> = (value: From, resolver: Resolver, key: string) => To

export function setting<K extends Kind, D extends Default<K> | undefined = undefined, T = Plain<K, D>>(
  key: string,
  entry: Entry<K> & {
    /** A constant, or a function if the default depends on other settings or the host. */
    readonly default?: D
    readonly convert?: Convert<Plain<K, D>, T>
    readonly debug?: Debug<NoInfer<T>>
  } & (K extends 'boolean' ? unknown : { readonly example: string }),
): Setting<K, NoInfer<T>> {
  const { kind, convert, debug, reloads = false } = entry
  const declared: Setting<K, T> = {
    key,
    kind,
    entry,
    reloads,
    get settings() {
      return [declared]
    },
    resolve(resolver) {
      const value = valueOf(declared, resolver) as Plain<K, D>
      return convert ? convert(value, resolver, key) : (value as T)
    },
    debug: (value) => debugFields(debug, value, kind),
  }
  return declared
}

/**
 * A field that is derived from several settings. It reloads if all of them do. `combine` can read settings that belong to other fields
 * from the resolver.
 */
export function rule<S extends Section, T>(
  inputs: S,
  combine: (values: Resolved<S>, resolver: Resolver) => T,
  options: { readonly debug?: Debug<NoInfer<T>>; readonly reloads?: boolean } = {},
): Field<NoInfer<T>> {
  const settings = settingsIn(inputs)
  return {
    settings,
    reloads: options.reloads ?? (settings.length > 0 && settings.every(({ reloads }) => reloads)),
    resolve: (resolver) => combine(resolver.get(inputs), resolver),
    debug: (value) => debugFields(options.debug, value),
  }
}

export const isField = (part: Field | Section): part is Field => typeof part.resolve === 'function'

/** Each setting once, in the order of declaration. */
export function settingsIn(part: Field | Section): readonly Setting[] {
  return isField(part) ? part.settings : [...new Set(Object.values(part).flatMap(settingsIn))]
}

/** Returns the given value or the default, and checks its bounds. */
function valueOf(declared: Setting, resolver: Resolver): unknown {
  const given = resolver.given(declared)
  const isUnset = given === undefined || given === '' || (given === 0 && declared.entry.zeroIsDefault)
  if (isUnset) return defaultOf(declared, resolver)
  if (typeof given === 'number') checkBounds(declared, given, resolver)
  return given
}

function defaultOf({ kind, entry }: Setting, resolver: Resolver): unknown {
  const declared = (resolver.dev ? entry.inDev : undefined) ?? entry.default
  const value: unknown = typeof declared === 'function' ? declared(resolver) : fromLiteral(kind, declared)
  return value ?? empty[kind as keyof typeof empty]
}

function fromLiteral(kind: Kind, literal: unknown): unknown {
  return kind === 'duration' && typeof literal === 'string' ? parseDurationMs(literal) : literal
}

function checkBounds(
  { key, kind, entry: { min, max } }: Setting,
  value: number,
  { problems }: Resolver,
): void {
  const lowest = (fromLiteral(kind, min) ?? -Infinity) as number
  const highest = (fromLiteral(kind, max) ?? Infinity) as number
  if (value >= lowest && value <= highest) return
  const shown = [min, max].some((bound) => typeof bound === 'string') ? formatDurationMs(value) : value
  problems.push(`${key} cannot be ${shown}. Must be ${describeBounds(min, max)}`)
}

function describeBounds(min: Bound<Kind> | undefined, max: Bound<Kind> | undefined): string {
  if (max !== undefined) return min === undefined ? `at most ${max}` : `between ${min} and ${max}`
  return min === 0 ? 'greater than or equal to zero' : `at least ${min}`
}

function debugFields<T>(debug: Debug<T> | undefined, value: T, kind?: Kind): DebugFields {
  if (typeof debug !== 'string') return debug?.(value) ?? {}
  return {
    [debug]: kind === 'duration' && typeof value === 'number' ? formatDurationMs(value) : (value ?? ''),
  }
}

const hasConstantDefault = ({ entry }: Setting): boolean =>
  entry.default !== undefined && typeof entry.default !== 'function'

/** The default as `-help` and the manual show it: `30s`, `0: no limit`, `same as -bind`. Empty if there is none. */
export function describeDefault(declared: Setting): string {
  const { default: value, defaultMeans } = declared.entry
  const constant = typeof value === 'string' ? value : JSON.stringify(value)
  return [hasConstantDefault(declared) && constant, defaultMeans].filter(Boolean).join(': ')
}

/** The flag of a setting, with the default at the end of its help. */
export function flagOf(declared: Setting): Flag {
  const { key, kind, entry } = declared
  const shown = describeDefault(declared)
  const help = shown
    ? `${entry.help} (default${hasConstantDefault(declared) ? '' : ':'} ${shown})`
    : entry.help
  return { key, kind, help, ...(entry.value !== undefined && { value: entry.value }) }
}
