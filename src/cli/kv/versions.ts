/** Reads the earlier values below a prefix, including those of deleted keys. */
import { locate } from '../../../sdk/src/transport/request.ts'
import { contentOf } from '../../key-plan/content.ts'
import type { AgentApi } from '../agent-api.ts'
import type { KeyCall } from './report.ts'
import { changesIn, listChanges, request, rowsOf } from './requests.ts'

const changesMax = 1_000

export interface EarlierValue {
  readonly key: string
  readonly value: Uint8Array
  /** The change that overwrote or deleted it. */
  readonly replacedBy: number
}

/** One by one, so that they need not fit into memory together. `existing` has the current keys. */
export async function* earlierValues(
  { api, report }: KeyCall,
  prefix: string,
  existing: readonly string[],
): AsyncGenerator<EarlierValue> {
  const reply = await request(
    api,
    locate('GET /v1/kv-changes/{key}', { path: { key: prefix }, query: { limit: changesMax } }),
  )
  const isDenied = reply.status === 403
  const changes = isDenied ? [] : changesIn(reply, 'search without -history')
  for (const { Index, Keys } of changes)
    if (Keys.some(({ Kind }) => Kind !== 'created')) yield* replacedIn(api, prefix, Index)
  if (!isDenied && changes.length < changesMax) return
  // The list of changes is missing or cut short. Each key's history has the rest, but it needs the key's name.
  report.warn(
    isDenied
      ? `Deleted keys were not searched; that needs key:read on everything below ${prefix || '/'}.`
      : `Keys that were deleted before the last ${changesMax} changes were not searched; choose a narrower prefix.`,
  )
  const oldest = changes.at(-1)?.Index ?? Infinity
  for (const key of new Set([...existing, ...changes.flatMap(({ Keys }) => Keys.map(({ Key }) => Key))]))
    yield* (await historyOf(api, key)).filter(({ replacedBy }) => replacedBy < oldest)
}

async function* replacedIn(api: AgentApi, prefix: string, change: number): AsyncGenerator<EarlierValue> {
  const [found] = await listChanges(api, prefix, { change })
  for (const { Key: key, Before } of found?.Keys ?? [])
    if (Before) yield { key, value: contentOf(Before).value, replacedBy: change }
}

async function historyOf(api: AgentApi, key: string): Promise<EarlierValue[]> {
  const reply = await request(api, locate('GET /v1/kv/{key}?history', { path: { key } }))
  const newestFirst = reply.status === 404 ? [] : rowsOf(reply)
  return newestFirst.flatMap(({ ModifyIndex: replacedBy }, at) => {
    const earlier = newestFirst[at + 1]
    return earlier ? { key, value: contentOf(earlier).value, replacedBy } : []
  })
}
