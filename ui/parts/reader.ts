/** Tracks whose token the page uses, and whether it still exists. Checks at startup, and when a request is rejected for its token. */
import { signal } from '@preact/signals'
import type { Token } from '../../sdk/src/gen/api.ts'
import { codeOf, fetchApi } from '../data/client.ts'
import { request } from '../data/request.ts'
import { hasAccessControl, selfWhenKnown } from './self.ts'
import { secret, session } from './session.ts'

/** `token` is undefined if there is none with this secret. */
const lookup = signal<{ secret: string; token?: Token }>()
let asking: Promise<void> | undefined

const current = (): typeof lookup.value => (lookup.value?.secret === secret() ? lookup.value : undefined)

/** The name of the user who logged in through an identity provider. */
export const person = (): string | undefined => current()?.token?.Person

/** False until the agent has confirmed it. */
export const hasGlobalToken = (): boolean => current()?.token !== undefined && !current()?.token?.Local

/** Whether the token has expired or was deleted. */
export const hasLoginEnded = (): boolean => current() !== undefined && !current()?.token

/** Looks up the token if necessary. Resolves when the request has succeeded or failed. */
export function meetReader(): Promise<void> | undefined {
  const isSure = current() && !(current()?.token && session.isDoubted)
  if (isSure || secret() === '' || !hasAccessControl()) return undefined
  session.isDoubted = false
  return (asking ??= look(secret())
    .catch(() => {})
    .finally(() => (asking = undefined)))
}

/** Queries the agent's own datacenter, because other datacenters do not know local tokens. */
async function look(asked: string): Promise<void> {
  const response = await fetchApi(request('GET /v1/acl/token/self'), {
    isLocal: true,
    signal: AbortSignal.timeout(10_000),
  })
  if (response.ok) lookup.value = { secret: asked, token: await response.json() }
  else if (codeOf(response) === 'access.unknown-token') lookup.value = { secret: asked }
}

export function followReader(): void {
  void selfWhenKnown().then(meetReader)
  setInterval(meetReader, 1_000)
}
