/** Rules that several kinds of entries share. Each yields its problems, which name the field, the value and the remedy. */
import { formatDurationMs } from '../../../../base/duration.ts'
import type { MeshTls } from '../kinds/mesh.ts'
import type { PassiveHealthCheck } from '../kinds/shared.ts'

export type Problems = Iterable<string>

export const protocols: readonly string[] = ['tcp', 'http', 'http2', 'grpc']

export const quoted = (value: unknown): string => JSON.stringify(value).slice(0, 200)

/** The problems of an object, with its path before them. */
export function* within(path: string, problems: Problems): Problems {
  for (const problem of problems) yield `${path}.${problem}`
}

export function* inEach<T>(path: string, items: readonly T[], rule: (item: T) => Problems): Problems {
  for (const [at, item] of items.entries()) yield* within(`${path}[${at}]`, rule(item))
}

/** An empty value is always allowed. */
export function* oneOf(field: string, value: string, known: readonly string[]): Problems {
  if (value !== '' && !known.includes(value))
    yield `${field} ${quoted(value)} is invalid; use one of ${known.join(', ')}`
}

export function* required(field: string, value: string): Problems {
  if (value === '') yield `${field} is required`
}

export function* between(field: string, value: number | undefined, min: number, max: number): Problems {
  if (value !== undefined && (value < min || value > max))
    yield `${field} ${value} is invalid; it must be from ${min} to ${max}`
}

export function* notNegative(numbers: Readonly<Record<string, number | undefined>>): Problems {
  for (const [field, value = 0] of Object.entries(numbers))
    if (value < 0) yield `${field} ${value} cannot be negative`
}

/** A hundred years. Go's durations end at about three times that. */
const durationMsMax = 876_000 * 3_600_000

export function* durations(all: Readonly<Record<string, number | undefined>>): Problems {
  for (const [field, ms = 0] of Object.entries(all)) {
    if (ms < 0 || ms > durationMsMax)
      yield `${field} "${formatDurationMs(ms)}" is invalid; it must be from 0s to ${formatDurationMs(durationMsMax)}`
  }
}

export function* distinct(field: string, values: readonly (string | number)[]): Problems {
  const seen = new Set<string | number>()
  for (const value of values) {
    if (seen.has(value)) yield `${field} has ${quoted(value)} more than once; give it once`
    seen.add(value)
  }
}

const metaLimits = { pairs: 64, keyBytes: 128, valueBytes: 512 }

export function* metaProblems(field: string, meta: Readonly<Record<string, string>>): Problems {
  const pairs = Object.entries(meta)
  if (pairs.length > metaLimits.pairs)
    yield `${field} has ${pairs.length} pairs; the limit is ${metaLimits.pairs}`
  for (const [key, value] of pairs) {
    yield* atMostBytes(`${field} key ${quoted(key)}`, key, metaLimits.keyBytes)
    yield* atMostBytes(`${field} value for key ${quoted(key)}`, value, metaLimits.valueBytes)
  }
}

export function* atMostBytes(field: string, value: string, bytesMax: number): Problems {
  const bytes = Buffer.byteLength(value)
  if (bytes > bytesMax) yield `${field} has ${bytes} bytes; the limit is ${bytesMax}`
}

export function* serverNameProblems(field: string, name: string): Problems {
  yield* atMostBytes(field, name, 255)
  if (name.includes('\0')) yield `${field} ${quoted(name)} has a null character; remove it`
}

export function* passiveCheckProblems(check: PassiveHealthCheck | undefined): Problems {
  if (!check) return
  yield* durations({
    'PassiveHealthCheck.Interval': check.intervalMs,
    'PassiveHealthCheck.BaseEjectionTime': check.baseEjectionTimeMs,
  })
  yield* between('PassiveHealthCheck.EnforcingConsecutive5xx', check.enforcingConsecutive5xx, 0, 100)
  yield* between('PassiveHealthCheck.MaxEjectionPercent', check.maxEjectionPercent, 0, 100)
}

const tlsVersions = ['TLSv1_0', 'TLSv1_1', 'TLSv1_2', 'TLSv1_3']

const ciphers = ['AES_128_GCM_SHA256', 'AES_256_GCM_SHA384', 'AES_128_CBC_SHA', 'AES_256_CBC_SHA']
const cipherSuites = [
  ...['ECDSA', 'RSA'].flatMap((key) =>
    [...ciphers, 'CHACHA20_POLY1305_SHA256'].map((cipher) => `TLS_ECDHE_${key}_WITH_${cipher}`),
  ),
  ...ciphers.map((cipher) => `TLS_RSA_WITH_${cipher}`),
]

export function* tlsProblems(tls: MeshTls | undefined): Problems {
  if (!tls) return
  const { tlsMinVersion: min, tlsMaxVersion: max } = tls
  yield* oneOf('TLSMinVersion', min, ['TLS_AUTO', ...tlsVersions])
  yield* oneOf('TLSMaxVersion', max, ['TLS_AUTO', ...tlsVersions])
  if (tlsVersions.includes(max) && tlsVersions.indexOf(max) < tlsVersions.indexOf(min))
    yield `TLSMaxVersion "${max}" is below TLSMinVersion "${min}"; raise it`
  if (min === 'TLSv1_3' && tls.cipherSuites.length > 0)
    yield 'CipherSuites only apply to TLS 1.2 and older, and TLSMinVersion is "TLSv1_3"; remove them'
  for (const suite of tls.cipherSuites) yield* oneOf('CipherSuites', suite || ' ', cipherSuites)
}
