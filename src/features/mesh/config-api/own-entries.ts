/**
 * Records whether the config entries were written in this datacenter or are replicas. Metadata is immutable, so each switch is
 * a new key. Without any key, the entries count as replicas, as in release 0.5.0.
 */
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { jsonReply } from '../../../api/replies.ts'
import { badRequest } from '../../../base/failure.ts'
import type { Registry } from '../../../ports/registry.ts'
import { NeedsConsent } from '../../../ports/replication.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { entryLabel, type ConfigEntry } from '../entries/entry.ts'
import type { MeshContext } from '../entries/primary.ts'
import { entryTable } from '../entries/table.ts'
import { consentPath } from './routes.ts'

type Store = Pick<Registry, 'state' | 'write'>
type Origin = 'own' | 'copied'

const listedMax = 20

function lastSwitch({ state }: Store): { readonly count: number; readonly origin: string } {
  let count = 0
  while (state.metadata(`entries-origin ${count + 1}`) !== undefined) count++
  return { count, origin: state.metadata(`entries-origin ${count}`) ?? 'copied' }
}

async function switchTo(registry: Store, value: Origin): Promise<void> {
  const { count, origin } = lastSwitch(registry)
  if (origin !== value)
    await registry.write({ type: 'set-metadata', key: `entries-origin ${count + 1}`, value })
}

/** For the leader of a primary datacenter. */
export function markOwnEntries(registry: Store): LeaderTask {
  const table = () => registry.state.table(entryTable)
  return {
    purpose: 'record that the config entries belong to this datacenter',
    topics: table().all().topics,
    run: async () => (table().rows().size > 0 ? switchTo(registry, 'own') : undefined),
  }
}

/** Runs before each replication write. Rejects if the write would remove or replace entries that were written locally. */
export async function giveUpOwnEntries(
  registry: Store,
  { changed, removed }: Readonly<Record<'changed' | 'removed', readonly ConfigEntry[]>>,
): Promise<void> {
  if (lastSwitch(registry).origin !== 'own') return
  const losses = [...listOf('remove', removed), ...listOf('replace', changed)]
  if (losses.length === 0) return switchTo(registry, 'copied')
  throw new NeedsConsent(
    `this datacenter has its own config entries, so it does not replicate from the primary datacenter. That would ${losses.join(', and ')}. ` +
      `Write the entries that you need to the primary datacenter, and send PUT ${consentPath} here to discard the rest`,
  )
}

function listOf(verb: string, entries: readonly ConfigEntry[]): string[] {
  const more = entries.length > listedMax ? ` and ${entries.length - listedMax} more` : ''
  return entries.length > 0
    ? [`${verb} ${entries.slice(0, listedMax).map(entryLabel).join(', ')}${more}`]
    : []
}

export async function acceptPrimary(
  { registry, primaryDatacenter }: Pick<MeshContext, 'registry' | 'primaryDatacenter'>,
  { request }: Pick<Call, 'request'>,
): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  if (primaryDatacenter === registry.datacenter)
    throw badRequest(
      `${primaryDatacenter} is the primary datacenter; send this request to the datacenter whose entries are to be replaced`,
    )
  await switchTo(registry, 'copied')
  return jsonReply(true)
}
