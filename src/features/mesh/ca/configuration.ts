/** The free-form `Config` of the CA: its values, their limits, and what callers may see of it. Pure. */
import { formatDurationMs, parseDurationMs } from '../../../base/duration.ts'
import { failure } from '../../../base/failure.ts'
import { compareKeys } from '../../../base/order.ts'
import { exactText } from '../../../formats/exact-json.ts'
import { parseFlag } from '../../../formats/parse-flag.ts'
import { isObject } from '../../../config/values.ts'

export type Config = Readonly<Record<string, unknown>>

export const builtInProvider = 'consul'

/** The placeholder for a secret in responses. In a request, it preserves the stored secret. */
export const hidden = 'hidden'

const hourMs = 3_600_000
export const textBytesMax = 65_536

interface Option<T> {
  readonly zero: T
  readonly expected: string
  /** Undefined if the value is invalid. As in Consul, numbers and flags may be text. */
  read(value: unknown): T | undefined
}

const duration = (hours: number): Option<number> => ({
  zero: hours * hourMs,
  expected: 'a duration such as "72h"',
  read(value) {
    const given = typeof value === 'object' ? '' : String(value as string)
    return /^\d{1,19}$/.test(given) ? Number(given) / 1e6 : parseDurationMs(given)
  },
})

const amount = (zero: number): Option<number> => ({
  zero,
  expected: 'a number, at least 0',
  read: (value) =>
    /^(?:string|number)$/.test(typeof value) && Number(value) >= 0 && Number(value) < 2 ** 53
      ? Number(value)
      : undefined,
})

const text = (zero = ''): Option<string> => ({
  zero,
  expected: `a string of at most ${textBytesMax} bytes`,
  read: (value) => (typeof value === 'string' && value.length <= textBytesMax ? value : undefined),
})

const flag: Option<boolean> = {
  zero: false,
  expected: 'true or false',
  read: (value) => (typeof value === 'object' ? undefined : parseFlag(String(value as string))),
}

const labels: Option<Readonly<Record<string, string>> | null> = {
  zero: null,
  expected: 'an object of strings',
  read: (value) =>
    isObject(value) &&
    Object.values(value).every((each) => typeof each === 'string') &&
    !Object.hasOwn(value, '__proto__') &&
    JSON.stringify(value).length <= textBytesMax
      ? (value as Record<string, string>)
      : undefined,
}

/** Keyed by Consul's field names. Durations are in milliseconds. */
const options = {
  LeafCertTTL: duration(72),
  IntermediateCertTTL: duration(8_760),
  RootCertTTL: duration(87_600),
  PrivateKeyType: text('ec'),
  PrivateKeyBits: amount(256),
  PrivateKey: text(),
  RootCert: text(),
  CSRMaxPerSecond: amount(50),
  /** Only applies to Vault. The built-in CA signs one request at a time. */
  CSRMaxConcurrent: amount(0),
  DisableCrossSigning: flag,
  /** Disables the limits on the three TTLs. */
  SkipValidate: flag,
  /** Old Consul releases wrote this field, but never used it. */
  RotationPeriod: duration(0),
  /** Consul shows it as `State`. */
  test_state: labels,
}

type Name = keyof typeof options
export type Settings = { readonly [N in Name]: (typeof options)[N]['zero'] }

const names = Object.keys(options) as Name[]
const lifetimes = ['LeafCertTTL', 'IntermediateCertTTL', 'RootCertTTL'] as const
export const fold = (name: string): string => name.replaceAll('_', '').toLowerCase()
const nameOf = (given: string): Name | undefined => names.find((name) => fold(name) === fold(given))

/** The configuration that a new cluster reports. */
export const defaultConfig: Config = {
  IntermediateCertTTL: '8760h',
  LeafCertTTL: '72h',
  RootCertTTL: '87600h',
}

/** Accepts any stored configuration. Invalid values count as absent. */
export function settingsIn(config: Config): Settings {
  // Consul treats field names case-insensitively, but does not recognize names with underscores.
  const given = new Map(Object.entries(config).map(([name, value]) => [name.toLowerCase(), value]))
  const valueOf = (name: Name): unknown => {
    const value = given.get(name.toLowerCase()) ?? ''
    return (value === '' ? undefined : options[name].read(value)) ?? options[name].zero
  }
  return Object.fromEntries(names.map((name) => [name, valueOf(name)])) as Settings
}

export function invalid(reason: string): Error {
  return failure('api.failed', { reason: `invalid CA configuration: ${reason}` })
}

export function unsupportedProvider(provider: string): string {
  return `the CA provider ${JSON.stringify(provider.slice(0, 100))} is not supported; use "vault", or "consul", the built-in CA, which also accepts your own PrivateKey and RootCert`
}

/** Validates a configuration from a request or file, and returns what to store. `more` are the provider's additional fields. */
export function checkedConfig(given: Config, more: readonly string[] = []): Config {
  const known = [...more, ...names.slice(0, 9)].join(', ')
  const entries = Object.entries(given).flatMap(([key, value]) => {
    const name = nameOf(key)
    if (!name) throw invalid(`unknown field ${JSON.stringify(key.slice(0, 100))}; use ${known}`)
    return value === null ? [] : [[name, storedValue(name, value)] as const]
  })
  const config = Object.fromEntries(entries.toSorted(compareKeys))
  const settings = settingsIn(config)
  const problem = lifetimeProblem(settings) ?? keyProblem(settings)
  if (problem !== undefined) throw invalid(problem)
  return config
}

function storedValue(name: Name, value: unknown): unknown {
  if (value === '') return value
  const read = options[name].read(value)
  if (read === undefined) {
    const got = name === 'PrivateKey' || name === 'RootCert' ? '' : `, got ${exactText(value).slice(0, 100)}`
    throw invalid(`${name}: expected ${options[name].expected}${got}`)
  }
  // Several years in nanoseconds exceed the safe integer range.
  const isNanoseconds = /TTL|Period/.test(name) && typeof value !== 'string'
  return isNanoseconds ? formatDurationMs(read as number) : value
}

function lifetimeProblem(settings: Settings): string | undefined {
  const { LeafCertTTL: leaf, IntermediateCertTTL: intermediate, RootCertTTL: root } = settings
  const is = (name: (typeof lifetimes)[number]): string => `${name} is ${formatDurationMs(settings[name])}`
  const absurd = lifetimes.find((name) => settings[name] < 2_000 || settings[name] > 876_000 * hourMs)
  if (absurd) return `${is(absurd)}; it must be between 2s and 876000h`
  if (settings.SkipValidate) return undefined
  if (leaf < hourMs || leaf > 8_760 * hourMs) return `${is('LeafCertTTL')}; it must be between 1h and 8760h`
  if (intermediate < 3 * leaf)
    return `${is('IntermediateCertTTL')}; it must be at least ${formatDurationMs(3 * leaf)}, three times LeafCertTTL`
  if (root < intermediate)
    return `${is('RootCertTTL')}; it must be at least IntermediateCertTTL, which is ${formatDurationMs(intermediate)}`
  return undefined
}

const keyBits: ReadonlyMap<string, readonly number[]> = new Map([
  ['ec', [224, 256, 384, 521]],
  ['rsa', [2048, 4096]],
])

function keyProblem({
  PrivateKeyType: type,
  PrivateKeyBits: bits,
  PrivateKey,
  RootCert,
}: Settings): string | undefined {
  const allowed = keyBits.get(type)
  if (!allowed) return `PrivateKeyType is ${JSON.stringify(type.slice(0, 20))}; it must be "ec" or "rsa"`
  if (!allowed.includes(bits))
    return `PrivateKeyBits is ${bits}; for ${type} it must be one of ${allowed.join(', ')}`
  if (RootCert !== '' && PrivateKey === '') return 'RootCert needs its PrivateKey'
  if (RootCert.includes('PRIVATE KEY'))
    return 'RootCert contains a private key, and anyone can read it; move the key to PrivateKey'
  return undefined
}

/** Hides the private key, and the unknown fields of other providers, which contain their credentials. */
export function shownConfig(config: Config): Config {
  const shown = ([key, value]: [string, unknown]): [string, unknown] => {
    const name = nameOf(key)
    const isSecret = !name || name === 'PrivateKey' || String(value).includes('PRIVATE KEY')
    return [key, isSecret && value ? hidden : value]
  }
  return Object.fromEntries(Object.entries(config).map(shown))
}
