/** The common part of all auth methods: they turn a bearer token into a verified identity. */
import type { Clock } from '../../../base/clock.ts'
import { failure, RegistryError } from '../../../base/failure.ts'
import type { Logger } from '../../../base/logger.ts'
import { decodeTrusted, type Reader } from '../../../records/decode.ts'
import type { Fields } from '../../../api/filter/fields.ts'

export interface AuthMethodContext {
  readonly clock: Clock
  readonly log: Logger
}

export interface VerifiedIdentity {
  /** The values that binding rule selectors can match. */
  readonly fields: object
  /** The values of bind name variables such as `${serviceaccount.name}`. */
  readonly variables: ReadonlyMap<string, string>
  /** Fields that the issuer may have withheld. A comparison on such a field never helps a rule to match. */
  readonly withheld?: readonly string[]
}

export interface AuthMethod {
  /** What selectors can refer to. */
  readonly fields: Fields
  /** The fields that an identity can have, such as `list.groups`. */
  readonly fieldNames: readonly string[]
  readonly variableNames: readonly string[]
  /** Checks settings that depend on another server, such as whether keys can be fetched. Rejects with `api.failed`. */
  check(): Promise<void>
  /** Rejects with `api.failed` if the bearer token is not valid. */
  login(bearerToken: string): Promise<VerifiedIdentity>
}

/** Uses Consul's status: 500 for a rejected login. */
export function authFailure(reason: string): RegistryError {
  return failure('api.failed', { reason })
}

/** Throws `api.failed` for settings that are unknown or of the wrong type. */
export function readConfig<T>(config: Readonly<Record<string, unknown>>, read: Reader<T>): T {
  try {
    return decodeTrusted(Buffer.from(JSON.stringify(config)), read, 'error decoding config')
  } catch (error) {
    throw error instanceof RegistryError ? authFailure(error.message) : error
  }
}
