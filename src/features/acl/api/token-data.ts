/** Validates tokens as Consul does, and prepares them for the log. */
import { reservedIdPrefix } from '../../../access/built-in.ts'
import { withHashes } from '../../../access/new-token.ts'
import type { TokenBody } from '../json/bodies.ts'
import { uuidFault } from '../../../consul-json/uuid.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { TokenData, TokenRecord } from '../../../state/access.ts'
import { refusal } from './context.ts'
import { checkedGrants, linkedIds } from './grants.ts'

export const ttlMsMin = 60_000
/** The largest whole number of hours that a Go duration can hold: 292 years. */
export const ttlMsMax: number = 2_562_047 * 3_600_000

/** Throws `api.failed`. */
export function newToken(body: TokenBody, registry: Registry): TokenData {
  if (body.AuthMethod !== '') throw refusal('AuthMethod field is disallowed outside of login')
  const createdAtMs = registry.nowMs()
  return withHashes(
    {
      accessorId: newId('AccessorID', body.AccessorID, registry),
      secretId: newId('SecretID', body.SecretID, registry),
      description: body.Description,
      ...grantsOf(body, registry),
      isLocal: body.Local,
      authMethod: '',
      expiresAtMs: expiryOf(body, createdAtMs),
      createdAtMs,
    },
    registry,
  )
}

/** Throws `api.failed` for changes to fixed fields. */
export function changedToken(body: TokenBody, old: TokenRecord, registry: Registry): TokenData {
  const { accessorId } = old
  if (body.SecretID !== '' && body.SecretID !== old.secretId) {
    throw refusal("Changing a token's SecretID is not permitted")
  }
  if (body.Local !== old.isLocal) throw refusal(`Cannot toggle local mode of ${accessorId}`)
  if (body.AuthMethod !== '' && body.AuthMethod !== old.authMethod) {
    throw refusal(`Cannot change AuthMethod of ${accessorId}`)
  }
  const expiresAtMs = body.ExpirationTime === undefined ? old.expiresAtMs : timeOf(body.ExpirationTime)
  if (body.ExpirationTTL !== 0 || expiresAtMs !== old.expiresAtMs) {
    throw refusal(`Cannot change expiration time of ${accessorId}`)
  }
  const { createIndex: _, modifyIndex: _modified, ...kept } = old
  return withHashes({ ...kept, description: body.Description, ...grantsOf(body, registry) }, registry)
}

function grantsOf(
  body: TokenBody,
  { state }: Registry,
): Omit<Pick<TokenData, 'roles'>, never> & ReturnType<typeof checkedGrants> {
  const holder = { noun: 'token', isLocal: body.Local } as const
  return {
    ...checkedGrants(body, holder, state.access),
    roles: linkedIds(body.Roles, 'roles', state.access),
  }
}

function newId(field: 'AccessorID' | 'SecretID', chosen: string, registry: Registry): string {
  if (chosen === '') return registry.newId()
  const errorPrefix = `Invalid Token: ${field}`
  if (chosen.startsWith(reservedIdPrefix)) {
    throw refusal(`${errorPrefix} - UUIDs with the prefix "${reservedIdPrefix}" are reserved`)
  }
  if (uuidFault(chosen) !== undefined) throw refusal(`${errorPrefix} - not a valid UUID`)
  const { access } = registry.state
  const isTaken = access.one('tokens', chosen).run().value ?? access.tokenBySecret(registry.hashOf(chosen))
  if (isTaken) throw refusal(`${errorPrefix} is already in use`)
  return chosen
}

function timeOf(text: string): number {
  const ms = Date.parse(text)
  if (Number.isFinite(ms)) return ms
  throw refusal(`ExpirationTime ${JSON.stringify(text)} is not a time such as 2026-12-24T08:00:00Z`)
}

function expiryOf({ ExpirationTTL: ttlMs, ExpirationTime }: TokenBody, nowMs: number): number | undefined {
  if (ttlMs < 0) throw refusal(`Token Expiration TTL '${formatDurationMs(ttlMs)}' should be > 0`)
  if (ttlMs === 0 && ExpirationTime === undefined) return undefined
  if (ttlMs > 0 && ExpirationTime !== undefined) {
    throw refusal('Token Expiration TTL and Expiration Time cannot both be set')
  }
  const atMs = ExpirationTime === undefined ? nowMs + ttlMs : timeOf(ExpirationTime)
  const leftMs = atMs - nowMs
  if (leftMs < 0) throw refusal('ExpirationTime cannot be before CreateTime')
  const [bound, limitMs] = leftMs > ttlMsMax ? ['more', ttlMsMax] : ['less', ttlMsMin]
  if (leftMs >= ttlMsMin && leftMs <= ttlMsMax) return atMs
  throw refusal(
    `ExpirationTime cannot be ${bound} than ${formatDurationMs(limitMs)} in the future (was ${formatDurationMs(leftMs)})`,
  )
}

export const isExpired = (
  { expiresAtMs = Infinity }: Pick<TokenData, 'expiresAtMs'>,
  nowMs: number,
): boolean => expiresAtMs <= nowMs
