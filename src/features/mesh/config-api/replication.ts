/** Config entries, as a table that is replicated from the primary datacenter. */
import { ReplyError } from '../../../base/reply-error.ts'
import { decodeJson } from '../../../follow/follow.ts'
import { inPieces } from '../../../follow/replication.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Page, ReplicatedTable } from '../../../ports/replication.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { entryFromJson, entryJson, entryLabel, isEntryKind, type ConfigEntry } from '../entries/entry.ts'
import { claimedExports, exportsId } from '../entries/exports-claim.ts'
import { lacksKey } from '../entries/keys.ts'
import { entryTable } from '../entries/table.ts'
import { changeEntries } from '../writes/apply.ts'
import { keyOf, pageBytes, type EntryPage } from './changes.ts'
import { giveUpOwnEntries } from './own-entries.ts'
import { changesPath } from './routes.ts'

const neverWritten =
  'it has never had an entry, so it may have lost its data; restore it, or write any entry there to replace the copies'

export function replicatedEntries(registry: Pick<Registry, 'state' | 'write'>): ReplicatedTable<ConfigEntry> {
  const rows = () => registry.state.table(entryTable).rows()
  const asCopy = (entry: ConfigEntry | undefined) =>
    entry?.kind === exportsId.kind && claimedExports(registry.state) ? undefined : entry
  return {
    name: 'config-entries',
    path: changesPath,
    intervalMs: 250,
    read: pageOf,
    keyOf,
    contentOf: (entry) => JSON.stringify(entryJson({ ...entry, createIndex: 0, modifyIndex: 0 })),
    copyOf: (key) => asCopy(rows().get(key)),
    copies: () => rows().all().filter(asCopy),
    async write({ added, changed, removed }, { isBlank }) {
      await giveUpOwnEntries(registry, { changed, removed })
      // Deleting the replicas would drop every deny while an operator is still looking for the backup.
      if (isBlank && removed.length > 0) throw new Error(neverWritten)
      const given = [...changed, ...added]
      const reasons = given.map(whyNotCopied)
      const changes = [
        ...given.filter((_, at) => !reasons[at]).map((put) => ({ put })),
        ...removed.map(({ kind, name }) => ({ delete: { kind, name } })),
      ]
      for (const piece of inPieces(changes, pageBytes)) {
        const command = changeEntries(piece, Number.MAX_SAFE_INTEGER)
        const { result } = await registry.write({ ...command, isReplicated: true })
        if ('refused' in result) throw new Error(result.refused)
      }
      return reasons.find(Boolean)
    },
  }
}

function pageOf(reply: ApiReply): Page<ConfigEntry> {
  const remedy = 'give acl.tokens.replication acl = "write", or read access to mesh and all services'
  if (reply.status === 403) throw new ReplyError(reply, `${reply.body.toString()}; ${remedy}`)
  const { entries, ...page } = decodeJson(reply) as EntryPage
  // Kinds of a newer release have no effect here.
  const rows = entries.flatMap((json) => (isEntryKind(json['Kind']) ? entryFromJson(json['Kind'], json) : []))
  // The primary's exports mean its own peers. After a promotion, a copy would reach our peers of those names.
  return { ...page, rows: rows.filter(({ kind }) => kind !== exportsId.kind) }
}

/** Such an entry keeps its old replica, and does not block the replication of other entries. */
function whyNotCopied(entry: ConfigEntry): string | undefined {
  if (!lacksKey(entry)) return undefined
  return `${entryLabel(entry)} was replicated without its key; give acl.tokens.replication mesh = "write" or acl = "write"`
}
