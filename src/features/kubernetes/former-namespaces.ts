/**
 * After a change of `default_namespace`, the sync writes to another namespace. Its instances in the former one would stay
 * healthy for ever, whatever happens to their pods. So an agent removes them where it was itself the last to hold the lock.
 * A free lock alone proves nothing: another agent may sync the same cluster into that namespace, and be restarting.
 */
import type { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import { pause } from '../../base/pause.ts'
import { isDenial } from '../../base/reply-error.ts'
import { isPartial, type ApiHandler } from '../../ports/request.ts'
import { entriesOf, inBatches, removalOf } from './difference.ts'
import { holderIn } from './holder.ts'
import { lockKeyOf } from './marks.ts'
import { asking, jsonIn, type AskRegistry, type Operation } from './registry.ts'
import type { Reports } from './reports.ts'

interface Identity {
  readonly node: string
  readonly agent: string
  /** The namespace to which the sync writes now. */
  readonly agentDefault: string
}

interface Parts extends Identity {
  readonly api: ApiHandler
  readonly clock: Clock
  readonly reports: Pick<Reports, 'attempt'>
}

const retryMs = 1_000

/** Resolves when it has worked once. */
export async function leaveFormerNamespaces(parts: Parts, running: Cancellation): Promise<void> {
  const { api, clock, reports } = parts
  const ask = asking(api, running)
  while (!running.cancelled && !(await reports.attempt('former namespaces', leaveAll(ask, parts))))
    await pause(clock, retryMs, running)
}

/** Where the token may not do this, the leader goes on reporting `kubernetes-no-writer`. */
async function leaveAll(ask: AskRegistry, own: Identity): Promise<void> {
  const skipIfDenied = (error: unknown): undefined => {
    if (!isDenial(error)) throw error
    return undefined
  }
  const reply = await ask('GET /v1/namespaces').catch(skipIfDenied)
  for (const { Name } of reply?.status === 200 ? jsonIn(reply) : [])
    if (Name !== own.agentDefault) await leave(ask, own, Name).catch(skipIfDenied)
}

async function leave(ask: AskRegistry, own: Identity, ns: string): Promise<void> {
  const { node, agent } = own
  const Key = lockKeyOf(node, 'register')
  const query = { consistent: true, ns }
  const lock = await ask('GET /v1/kv/{key}', { path: { key: Key }, query })
  const [row] = lock.status === 200 ? jsonIn(lock) : []
  if (!row || holderIn(row.Value ?? '').Agent !== agent) return
  // The session is that of this agent's former process. Its end changes the key's index.
  if (row.Session) {
    await ask('PUT /v1/session/destroy/{id}', { path: { id: row.Session }, query: { ns } })
    return leave(ask, own, ns)
  }
  const unlessTaken = (operations: readonly Operation[]): Promise<unknown> =>
    ask('PUT /v1/txn', {
      query: { ns },
      body: [{ KV: { Verb: 'check-index', Key, Index: row.ModifyIndex } }, ...operations],
    })
  const listing = await ask('GET /v1/catalog/node-services/{node}', {
    path: { node },
    query: { registered: true, ...query },
  })
  const services = jsonIn(listing)?.Services ?? []
  const removals = [...entriesOf(services, [], new Map()).values()].map((entry) => removalOf(node, entry))
  for (const batch of inBatches(removals)) await unlessTaken(batch.flatMap(({ operations }) => operations))
  if (isPartial(listing)) return
  const exports = await ask('GET /v1/kv/{key}', { path: { key: lockKeyOf(node, 'export') }, query })
  const isUnused = removals.length === services.length && exports.status === 404
  await unlessTaken([
    { KV: { Verb: 'delete', Key } },
    ...(isUnused ? [{ Node: { Verb: 'delete', Node: { Node: node } } } as const] : []),
  ])
}
