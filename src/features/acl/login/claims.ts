/** Maps JWT claims to the names under which binding rules can use them. */
import { authFailure } from './auth-method.ts'

export type Claims = Readonly<Record<string, unknown>>

/** Maps a claim, or a JSON pointer to a claim, to its name in binding rules. */
export type Mappings = Readonly<Record<string, string>>

/** Throws `api.failed` if a mapped claim is a list or an object. */
export function singleValues(claims: Claims, mappings: Mappings): ReadonlyMap<string, string> {
  return mapped(claims, mappings, (value, claim) => {
    const text = textOf(value)
    if (text !== undefined) return text
    throw authFailure(`error converting claim '${claim}' to string: it is ${kindOf(value)}`)
  })
}

/** Accepts a single value as a list of one, because some identity providers send it. */
export function listValues(claims: Claims, mappings: Mappings): ReadonlyMap<string, readonly string[]> {
  return mapped(claims, mappings, (value, claim) => {
    const texts = [value].flat().map(textOf)
    if (texts.every((text) => text !== undefined)) return texts.filter((text) => text !== '')
    throw authFailure(`${JSON.stringify(claim)} list claim could not be converted to string list`)
  })
}

function mapped<T>(
  claims: Claims,
  mappings: Mappings,
  read: (value: unknown, claim: string) => T,
): ReadonlyMap<string, T> {
  const found = new Map<string, T>()
  for (const [claim, name] of Object.entries(mappings)) {
    const value = claimAt(claims, claim)
    if (value !== undefined && value !== null) found.set(name, read(value, claim))
  }
  return found
}

function claimAt(claims: Claims, claim: string): unknown {
  const path = claim.startsWith('/') ? claim.slice(1).split('/').map(unescaped) : [claim]
  return path.reduce<unknown>((value, name) => {
    const isInside = typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    return isInside ? (value as Claims)[name] : undefined
  }, claims)
}

/** JSON pointers escape these two characters. */
const unescaped = (name: string): string => name.replaceAll('~1', '/').replaceAll('~0', '~')

/** Truncates fractions, as Consul does. */
function textOf(value: unknown): string | undefined {
  if (typeof value === 'string') return value
  if (typeof value === 'boolean') return String(value)
  return typeof value === 'number' ? BigInt(Math.trunc(value)).toString() : undefined
}

const kindOf = (value: unknown): string => (Array.isArray(value) ? 'a list' : 'an object')

export const isBlank = (value: unknown): boolean =>
  value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)

/** Whether the issuer may have withheld part of a claim that has this value. */
export type IsWithheld = (value: unknown) => boolean

/** The names of the mapped claims that may be withheld. An issuer can also signal this, as Entra ID does above 200 groups. */
export function withheldNames(claims: Claims, mappings: Mappings, isWithheld: IsWithheld): readonly string[] {
  const named = [...Object.keys(claims['_claim_names'] ?? {}), ...(claims['hasgroups'] ? ['groups'] : [])]
  return Object.entries(mappings)
    .filter(([claim]) =>
      (named.includes(claim.replace(/^\//, '')) ? isBlank : isWithheld)(claimAt(claims, claim)),
    )
    .map(([, name]) => name)
}
