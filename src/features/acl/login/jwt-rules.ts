/** Checks the times and the audience of a JWT. Pure. */
import { authFailure } from './auth-method.ts'
import type { Claims } from './claims.ts'

/** 0 selects the default, and a negative value means no leeway. */
export interface Leeways {
  /** A token without an expiration time expires this long after its latest other timestamp. */
  readonly expirationMs: number
  /** If a token only has an expiration time, it is valid this long before that. */
  readonly notBeforeMs: number
  /** Tolerated clock difference. */
  readonly clockSkewMs: number
}

const refuse = (reason: string): Error => authFailure(`error validating claims: ${reason}`)

const chosen = (ms: number, usual: number): number => (ms === 0 ? usual : Math.max(0, ms))

/** Throws `api.failed` if the token is not valid yet, or no longer valid. */
export function checkTimes(claims: Claims, leeways: Leeways, nowMs: number): void {
  const [issued, expires, notBefore] = ['iat', 'exp', 'nbf'].map((name) => timeOf(claims, name))
  if (!issued && !expires && !notBefore) {
    throw authFailure('no issue time, notbefore, or expiration time encoded in token')
  }
  const end = expires || Math.max(issued ?? 0, notBefore ?? 0) + chosen(leeways.expirationMs, 150_000)
  const start = notBefore || issued || end - chosen(leeways.notBeforeMs, 150_000)
  const skewMs = chosen(leeways.clockSkewMs, 60_000)
  if (nowMs + skewMs < start) throw refuse('the token is not valid yet (nbf)')
  if (nowMs - skewMs > end) throw refuse('the token is expired (exp)')
  if (issued && nowMs + skewMs < issued) throw refuse('the token was issued in the future (iat)')
}

/** Consul's tolerance for `nbf` with OIDC discovery. It has none for `exp`. */
export const oidcNotBeforeSkewMs = 300_000

/** Checks the times of an OIDC ID token, which must have an expiration time. As in Consul, the leeways do not apply. */
export function checkOidcTimes(claims: Claims, nowMs: number): void {
  const expires = timeOf(claims, 'exp')
  if (!expires) throw refuse('the token has no expiration time (exp), which OIDC requires')
  if (nowMs > expires) throw refuse('the token is expired (exp)')
  if (nowMs + oidcNotBeforeSkewMs < timeOf(claims, 'nbf')) throw refuse('the token is not valid yet (nbf)')
}

/** In milliseconds; 0 if the claim is absent. */
function timeOf(claims: Claims, name: string): number {
  const seconds = claims[name] ?? 0
  if (typeof seconds === 'number' && Number.isFinite(seconds)) return seconds * 1_000
  throw authFailure(`failed to unmarshal claims: ${name} is not a time`)
}

/** Google omits the URL scheme from the issuer in some tokens. Consul accepts this when discovery is used. */
export const isIssuer = (claim: unknown, expected: string, isDiscovered: boolean): boolean =>
  claim === expected ||
  (isDiscovered && expected === 'https://accounts.google.com' && claim === 'accounts.google.com')

/** With `isStrict`, rejects tokens that have an audience if the method has none. */
export function checkAudience(claim: unknown, bound: readonly string[], isStrict: boolean): void {
  const audiences = [claim ?? []].flat()
  if (bound.length === 0) {
    if (!isStrict || audiences.length === 0) return
    throw authFailure('error validating claims: audience claim found in JWT but no audiences are bound')
  }
  if (bound.some((name) => audiences.includes(name))) return
  throw authFailure('error validating claims: aud claim does not match any bound audience')
}
