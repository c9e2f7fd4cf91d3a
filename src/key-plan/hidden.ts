/**
 * Finds out whether ACLs may have hidden keys from a listing that is not marked as filtered.
 *
 * Servers do not tell an anonymous caller that they omitted something, and a local token counts as anonymous
 * in another datacenter. A sync from there would take the hidden keys for absent, and prune them from its
 * target. Proconsul marks the listing of a local token, but Consul does not.
 */
import type { Token } from '../../sdk/src/gen/api.ts'
import { locate } from '../../sdk/src/transport/request.ts'
import type { KeyReply, Send } from './apply.ts'

export interface Caller {
  /** The datacenter that the request named. Undefined or empty if it named none. */
  readonly datacenter: string | undefined
  /** The secret that was sent. Without one, the agent may have added its default token. */
  readonly token: string | undefined
}

/** `send` must take the datacenter from `dc` in the query. Rejects if the servers cannot tell. */
export async function mayHideSilently(prefix: string, caller: Caller, send: Send): Promise<boolean> {
  const isAnonymous = await countsAsAnonymous(caller, send).catch((error: Error) => error)
  if (isAnonymous === false) return false
  // Only a caller that may read everything below a prefix may list its changes.
  const query = { limit: 1, dc: caller.datacenter || undefined }
  const changes = await send(locate('GET /v1/kv-changes/{key}', { path: { key: prefix }, query }))
  if (Array.isArray(jsonOf(changes))) return false
  if (isAnonymous === true) return true
  throw isAnonymous
}

const anonymousAccessorId = '00000000-0000-0000-0000-000000000002'

/** False if ACLs are disabled. Rejects if the servers cannot tell. `trustsToken` accepts one that cannot be looked up. */
export async function countsAsAnonymous(
  { datacenter, token }: Caller,
  send: Send,
  { trustsToken = false } = {},
): Promise<boolean> {
  const hasToken = Boolean(token) && token !== 'anonymous'
  if (hasToken && !datacenter) return false
  const isElsewhere = async (): Promise<boolean> =>
    !!datacenter && datacenter.toLowerCase() !== (await ownDatacenter(send))
  const reply = await send(locate('GET /v1/acl/token/self', { query: { dc: datacenter || undefined } }))
  if (reply.status === 401) return false
  const isLookupUnavailable = !jsonOf(reply) && !reply.text.includes('ACL not found')
  if (trustsToken && hasToken && isLookupUnavailable) return false
  // `/v1/acl` may be blocked, or need a primary that is down. A token still counts in the agent's datacenter.
  if (reply.status !== 200 && hasToken && !(await isElsewhere())) return false
  if (reply.status === 429 || reply.status >= 500) throw new Error(`status ${reply.status}`)
  const self = jsonOf(reply) as Partial<Token> | undefined
  if (!self?.AccessorID || self.AccessorID === anonymousAccessorId) return true
  // A datacenter without replicated tokens lets the primary answer, which also knows its own local ones.
  return Boolean(self.Local) && isElsewhere()
}

/** The list starts with the nearest. Unlike `/v1/agent/self`, it needs no permission. */
async function ownDatacenter(send: Send): Promise<string | undefined> {
  // This removes the datacenter that the sender adds to every request.
  const names = jsonOf(await send({ ...locate('GET /v1/catalog/datacenters'), query: { dc: undefined } }))
  return Array.isArray(names) ? String(names[0]).toLowerCase() : undefined
}

/** Undefined for an error, and for the page of a proxy. */
function jsonOf({ status, text }: KeyReply): unknown {
  try {
    return status === 200 ? JSON.parse(text) : undefined
  } catch {
    return undefined
  }
}
