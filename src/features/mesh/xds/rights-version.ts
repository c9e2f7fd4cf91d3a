/** Detects whether a token's permissions have changed between two points in time. */
import { hash } from 'node:crypto'
import { tokenHeader } from '../../../api/rights.ts'
import type { Clock } from '../../../base/clock.ts'
import type { Callers } from '../../../ports/access.ts'
import { apiRequest, type ApiHandler } from '../../../ports/request.ts'

/** A stream waits for the version before it reads anything, and can do without it. */
export const versionWaitMsMax = 1_000

interface Parts {
  readonly api: ApiHandler
  /** Undefined if ACLs are disabled. */
  readonly callers: Pick<Callers, 'of'> | undefined
  readonly clock: Pick<Clock, 'after'>
}

/**
 * Changes with every change to the token, its roles or its policies, even one that was later undone.
 * Undefined if the token is rejected, or if no up-to-date server responds in time.
 */
export async function rightsVersion(
  secret: string,
  { api, callers, clock }: Parts,
): Promise<string | undefined> {
  if (!callers) return ''
  const { promise, resolve } = Promise.withResolvers<string | undefined>()
  const stopTimer = clock.after(versionWaitMsMax, () => resolve(undefined))
  readVersion(secret, api, callers).then(resolve, () => resolve(undefined))
  return promise.finally(stopTimer)
}

/** Servers authorize catalog reads, and this agent authorizes certificates. Its cached token may be older, so both versions count. */
async function readVersion(
  secret: string,
  api: ApiHandler,
  callers: Pick<Callers, 'of'>,
): Promise<string | undefined> {
  const { isUnresolved, authorizer } = await callers.of(secret)
  if (isUnresolved) return undefined
  const request = apiRequest('GET', '/v1/internal/acl/rights?consistent')
  const { status, body } = await api({ ...request, headers: secret === '' ? {} : { [tokenHeader]: secret } })
  return status === 200 ? `${authorizer.id} ${hash('sha256', body, 'base64')}` : undefined
}
