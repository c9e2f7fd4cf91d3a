/**
 * A pending login is not stored: it travels through the browser in the encrypted `state` parameter. Any server
 * can therefore start it, any later leader can finish it, and pending logins use no memory.
 */
import { createCipheriv, createDecipheriv, createHash, hkdfSync, randomBytes } from 'node:crypto'
import { failure } from '../../../../base/failure.ts'
import type { AccessReader } from '../../../../state/access.ts'

export interface PendingLogin {
  /** The accessor ID of the token that the login will create. If that token exists or was deleted, the state has been used. */
  readonly accessorId: string
  /** The log index when the login began. */
  readonly index: number
  readonly redirectUri: string
  /** The login's metadata, formatted for the token's description. */
  readonly note: string
}

/** The values that bind the provider's response to one login. */
export interface Proofs {
  readonly state: string
  readonly nonce: string
  /** The PKCE code verifier. */
  readonly verifier: string
}

/** The browser or command that logs in, and the time of its request. */
export interface Requester {
  readonly clientNonce: string
  readonly nowMs: number
}

type Content = readonly [
  accessorId: string,
  index: number,
  redirectUri: string,
  note: string,
  owner: string,
  endsAtMs: number,
]

const lifetimeMinutes = 10
const saltBytes = 16
const tagBytes = 16

export const refusedState = (reason: string): Error =>
  failure('access.refused', { reason: `${reason}; log in again` })

export const usedState = (): Error => refusedState('the OIDC state was already used')

export type Tokens = Pick<AccessReader, 'one' | 'removedAfter'>

/** Throws `access.refused` if the login has created its token, or may have. */
export function requireUnused({ accessorId, index }: PendingLogin, tokens: Tokens): void {
  const removed = tokens.removedAfter('tokens', index)
  if (tokens.one('tokens', accessorId).run().value || removed?.includes(accessorId)) throw usedState()
  if (!removed)
    throw refusedState('the OIDC state is too old for this leader to verify, for example after a restart')
}

export function sealState(secret: string, login: PendingLogin, { clientNonce, nowMs }: Requester): Proofs {
  const { accessorId, index, redirectUri, note } = login
  const content: Content = [
    accessorId,
    index,
    redirectUri,
    note,
    hashOf(clientNonce),
    nowMs + lifetimeMinutes * 60_000,
  ]
  const salt = randomBytes(saltBytes)
  const { key, iv, ...proofs } = derive(secret, salt)
  const cipher = createCipheriv('aes-256-gcm', key, iv)
  const sealed = [cipher.update(JSON.stringify(content)), cipher.final()]
  return { state: Buffer.concat([salt, cipher.getAuthTag(), ...sealed]).toString('base64url'), ...proofs }
}

/** Throws `access.refused`. */
export function openState(secret: string, state: string, requester: Requester): PendingLogin & Proofs {
  const bytes = Buffer.from(state, 'base64url')
  const { key, iv, ...proofs } = derive(secret, bytes.subarray(0, saltBytes))
  const content = decrypt(bytes.subarray(saltBytes), key, iv)
  if (!content)
    throw refusedState('the OIDC state is not from this auth method, or the method has changed since')
  const [accessorId, index, redirectUri, note, owner, endsAtMs] = content
  if (owner !== hashOf(requester.clientNonce)) {
    throw refusedState('the login began in another browser or command (its ClientNonce differs)')
  }
  if (requester.nowMs >= endsAtMs)
    throw refusedState(`the OIDC state has expired after ${lifetimeMinutes} minutes`)
  return { accessorId, index, redirectUri, note, state, ...proofs }
}

function decrypt(bytes: Buffer, key: Buffer, iv: Buffer): Content | undefined {
  try {
    const decipher = createDecipheriv('aes-256-gcm', key, iv, { authTagLength: tagBytes })
    decipher.setAuthTag(bytes.subarray(0, tagBytes))
    const text = Buffer.concat([decipher.update(bytes.subarray(tagBytes)), decipher.final()])
    return JSON.parse(text.toString()) as Content
  } catch {
    return undefined
  }
}

/** Each login has its own key, because anyone can have an unlimited number of states encrypted. */
function derive(secret: string, salt: Buffer) {
  const part = (purpose: string, length: number): Buffer =>
    Buffer.from(hkdfSync('sha256', secret, salt, `oidc ${purpose}`, length))
  return {
    key: part('key', 32),
    iv: part('iv', 12),
    nonce: part('nonce', 32).toString('base64url'),
    verifier: part('verifier', 32).toString('base64url'),
  }
}

const hashOf = (text: string): string => createHash('sha256').update(text).digest('base64url')
