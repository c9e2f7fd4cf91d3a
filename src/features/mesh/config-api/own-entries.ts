/** Keeps replication from discarding the config entries that were written in this datacenter, until an operator agrees. */
import { acceptPrimaryRecords } from '../../../access/origin.ts'
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { jsonReply } from '../../../api/replies.ts'
import { badRequest } from '../../../base/failure.ts'
import { listSome } from '../../../base/list-some.ts'
import type { Registry } from '../../../ports/registry.ts'
import { NeedsConsent } from '../../../ports/replication.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { entryLabel, type ConfigEntry } from '../entries/entry.ts'
import { exportsId, listExports, storedExports } from '../entries/exports-claim.ts'
import { hasOwnEntries, switchOrigin } from '../entries/origin.ts'
import type { MeshContext } from '../entries/primary.ts'
import { entryTable } from '../entries/table.ts'
import { consentPath } from './routes.ts'

type Store = Pick<Registry, 'state' | 'write'>

const listedMax = 20

/** For the leader of a primary datacenter. With `exported-services`, peering does this, after it has dropped a replica. */
export function markOwnEntries(registry: Store): LeaderTask {
  const table = () => registry.state.table(entryTable)
  return {
    purpose: 'record that the config entries belong to this datacenter',
    topics: table().all().topics,
    async run() {
      if (table().rows().size > 0 && !storedExports(registry.state)) await switchOrigin(registry, 'own')
    },
  }
}

/** Runs before each replication write. Rejects if the write would remove or replace entries that were written locally. */
export async function giveUpOwnEntries(
  registry: Store,
  { changed, removed }: Readonly<Record<'changed' | 'removed', readonly ConfigEntry[]>>,
): Promise<void> {
  if (!hasOwnEntries(registry.state)) return
  const losses = [...listOf('remove', removed), ...listOf('replace', changed)]
  if (losses.length === 0) return switchOrigin(registry, 'copied')
  throw new NeedsConsent(
    `this datacenter has its own config entries, so it does not replicate from the primary datacenter. That would ${losses.join(', and ')}. ` +
      `Write the entries that you need to the primary datacenter, and send PUT ${consentPath} here to discard the rest` +
      adviceForExports(removed),
  )
}

function adviceForExports(removed: readonly ConfigEntry[]): string {
  const entry = removed.find((each) => each.kind === exportsId.kind)
  if (!entry) return ''
  const remedy = "Do not copy it; use 'proconsul services export' here for what peers should get"
  return `. ${exportsId.kind} has no effect here, and lists ${listExports(entry) || 'nothing'}. ${remedy}`
}

function listOf(verb: string, entries: readonly ConfigEntry[]): string[] {
  return entries.length > 0 ? [`${verb} ${listSome(entries.map(entryLabel), listedMax)}`] : []
}

export async function acceptPrimary(
  { registry, primaryDatacenter }: Pick<MeshContext, 'registry' | 'primaryDatacenter'>,
  { request }: Pick<Call, 'request'>,
): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  if (primaryDatacenter === registry.datacenter)
    throw badRequest(
      `${primaryDatacenter} is the primary datacenter; send this request to the datacenter whose entries or ACLs are to be replaced`,
    )
  await switchOrigin(registry, 'copied')
  await acceptPrimaryRecords(registry)
  return jsonReply(true)
}
