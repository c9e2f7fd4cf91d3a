/** Verifies the signature of a JWT with a set of public keys. */
import { compactVerify, createLocalJWKSet, decodeProtectedHeader, errors } from 'jose'
import type { CryptoKey, JSONWebKeySet, JWSHeaderParameters } from 'jose'
import { authFailure } from './auth-method.ts'
import type { Claims } from './claims.ts'

export const rsaBitsMin = 2_048

export const shortKeyFault = (bits: number): string =>
  `the RSA key has ${bits} bits, but at least ${rsaBitsMin} are required; give the issuer a longer key`

export interface KeySet {
  readonly find: (header: JWSHeaderParameters) => Promise<CryptoKey>
  readonly algorithms: readonly string[]
}

/** `fault` is the reason why these keys cannot verify the token. Refreshed keys might succeed. */
export type Verification = { readonly claims: Claims } | { readonly fault: string }

/** Returns undefined if this is not a JSON Web Key Set. */
export function readKeySet(json: unknown): KeySet['find'] | undefined {
  try {
    return createLocalJWKSet(json as JSONWebKeySet)
  } catch (error) {
    if (error instanceof errors.JWKSInvalid) return undefined
    throw error
  }
}

export const unverified = (reason: string): Error => authFailure(`error verifying token: ${reason}`)

/** Throws `api.failed` for a token that no key could verify. */
export async function verifySignature(token: string, { find, algorithms }: KeySet): Promise<Verification> {
  const header = headerOf(token)
  if (!algorithms.includes(header.alg ?? '')) {
    return { fault: `its algorithm is not one of ${algorithms.join(', ')}; see JWTSupportedAlgs` }
  }
  let fault = 'signature verification failed'
  const keys: CryptoKey[] = []
  try {
    keys.push(await find(header))
  } catch (error) {
    // No key matches, or the issuer has published a malformed key.
    if (!(error instanceof errors.JWKSMultipleMatchingKeys)) return { fault: (error as Error).message }
    for await (const key of error) keys.push(key)
  }
  for (const key of keys) {
    const { modulusLength: bits = Infinity } = key.algorithm as { readonly modulusLength?: number }
    if (bits < rsaBitsMin) {
      fault = shortKeyFault(bits)
      continue
    }
    try {
      const { payload } = await compactVerify(token, key, { algorithms: [...algorithms] })
      return { claims: claimsOf(payload) }
    } catch (error) {
      if (error instanceof errors.JWSSignatureVerificationFailed) continue
      throw error instanceof errors.JOSEError ? unverified(error.message) : error
    }
  }
  return { fault }
}

function headerOf(token: string): JWSHeaderParameters {
  try {
    return decodeProtectedHeader(token)
  } catch {
    throw unverified('it is not a signed JWT')
  }
}

function claimsOf(payload: Uint8Array): Claims {
  let claims: unknown
  try {
    claims = JSON.parse(Buffer.from(payload).toString())
  } catch {
    throw unverified('its claims are not JSON')
  }
  if (typeof claims === 'object' && claims !== null) return claims as Claims
  throw unverified('its claims are not a JSON object')
}
