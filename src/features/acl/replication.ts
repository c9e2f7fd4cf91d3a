/** Policies, roles and global tokens, as tables that are replicated from the primary datacenter. */
import { agentPolicies } from '../../access/agent-policies.ts'
import { reservedIdPrefix } from '../../access/built-in.ts'
import { mayCopy } from '../../access/origin.ts'
import { anonymousAccessorId } from '../../base/failure.ts'
import { listSome } from '../../base/list-some.ts'
import { decodeJson } from '../../follow/follow.ts'
import { inPieces } from '../../follow/replication.ts'
import type { AclReplication } from '../../ports/acl.ts'
import type { Registry } from '../../ports/registry.ts'
import { NeedsConsent, type Page, type ReplicatedTable, type Replicator } from '../../ports/replication.ts'
import type { AccessRecord } from '../../state/index.ts'

type Store = Pick<Registry, 'state' | 'write' | 'nowMs'>
type Kind = keyof AclReplication
type Copied = AccessRecord<Kind>

/** Approximate size of a log entry. */
const pieceBytes = 128 * 1024

export function replicateAccess(
  replicator: Replicator,
  registry: Store,
  { replicatesTokens }: { readonly replicatesTokens: boolean },
): AclReplication {
  const policies = replicator.add(tableOf(registry, 'policies'))
  const roles = replicator.add(tableOf(registry, 'roles'))
  if (!replicatesTokens) return { policies, roles }
  const areOthersCopied = (): boolean => policies.index > 0 && roles.index > 0
  const tokens = replicator.add(withAnonymousLast(tableOf(registry, 'tokens'), areOthersCopied))
  return { policies, roles, tokens }
}

/** Servers stop asking the primary datacenter when the anonymous token arrives; see `hasCopies`. */
function withAnonymousLast(
  table: ReplicatedTable<Copied>,
  areOthersCopied: () => boolean,
): ReplicatedTable<Copied> {
  const isMark = (record: Copied): boolean =>
    idOf(record) === anonymousAccessorId && !table.copyOf(anonymousAccessorId)
  return {
    ...table,
    isDangling: (record) => (isMark(record) && !areOthersCopied()) || (table.isDangling?.(record) ?? false),
    async write({ added, ...others }, page) {
      const mark = added.find(isMark)
      const last = mark && areOthersCopied() ? [mark] : []
      await table.write({ ...others, added: [...added.filter((each) => each !== mark), ...last] }, page)
      if (mark && last.length === 0) throw new Error('policies and roles must be replicated first')
    },
  }
}

function tableOf(registry: Store, kind: Kind): ReplicatedTable<Copied> {
  const { state } = registry
  const lacks = (other: Kind, id: string): boolean => !state.access.one(other, id).run().value
  return {
    name: `acl-${kind}`,
    path: `/v1/internal/acl/records/${kind}`,
    intervalMs: 1_000,
    read(reply) {
      const page = decodeJson(reply) as Omit<Page<Copied>, 'rows'> & { readonly records: readonly Copied[] }
      return { ...page, rows: page.records }
    },
    keyOf: idOf,
    contentOf: (record) => JSON.stringify(dataOf(record)),
    copyOf: (id) => [state.access.one(kind, id).run().value].find(isCopy),
    copies: () => (state.access.all(kind).run().value as readonly Copied[]).filter(isCopy),
    // A token would get partial responses without an error, and would lack the denies of its other policies.
    isDangling: (record) =>
      ('policies' in record && record.policies.some((id) => lacks('policies', id))) ||
      ('roles' in record && record.roles.some((id) => lacks('roles', id))),
    async write({ added, changed, removed }, page) {
      await requireConsent(registry, kind, { changed, removed }, page)
      // Removals come first, because new records may reuse the names.
      const removals = [...inPieces(removed.map(idOf), pieceBytes)].map((ids) => ({
        remove: { [kind]: ids },
        inSecondary: true as const,
      }))
      // Updates may revoke permissions, so they must not wait behind new records for which there is no room.
      const pieces = [changed, added].flatMap((records) => [...inPieces(records.map(dataOf), pieceBytes)])
      for (const change of [...removals, ...pieces.map((piece) => ({ set: { [kind]: piece } }))]) {
        const { result } = await registry.write({ type: 'change-access', set: {}, remove: {}, ...change })
        if ('refused' in result) throw new Error(result.refused)
      }
    },
  }
}

const listedMax = 10

/**
 * A record that the primary lacks was deleted there only if it came from there. It may be this datacenter's own, or
 * the last copy after the primary was replaced by an empty cluster, or by a secondary that had no tokens.
 */
async function requireConsent(
  registry: Store,
  kind: Kind,
  { changed, removed }: Readonly<Record<'changed' | 'removed', readonly Copied[]>>,
  { cluster = '', rows }: Page<Copied>,
): Promise<void> {
  const { access } = registry.state
  const isBuiltIn = (record: Copied): boolean => idOf(record).startsWith(reservedIdPrefix)
  const anonymous = access.one('tokens', anonymousAccessorId).run().value
  const replacesLinks = (record: Copied): boolean =>
    idOf(record) === anonymous?.accessorId &&
    'roles' in record &&
    !new Set([...anonymous.policies, ...anonymous.roles]).isSubsetOf(
      new Set([...record.policies, ...record.roles]),
    )
  // Every cluster with a key has these policies under the same IDs, so an edit is overwritten, not removed.
  const replacesEdit = (record: Copied): boolean => {
    const initial = agentPolicies.find(({ id }) => id === idOf(record))
    const own = initial && access.one('policies', initial.id).run().value
    return !!own && 'rules' in record && ![initial.rules, record.rules].includes(own.rules)
  }
  const hasExpired = (record: Copied): boolean =>
    'accessorId' in record && (record.expiresAtMs || Infinity) <= registry.nowMs()
  const lost = [
    ...removed.filter((record) => !isBuiltIn(record) && !hasExpired(record)),
    ...changed.filter((record) => replacesLinks(record) || replacesEdit(record)),
  ]
  const isRelated = (): boolean =>
    rows.some((row) => !isBuiltIn(row) && access.one(kind, idOf(row)).run().value)
  if (await mayCopy(registry, kind, { cluster, hasLosses: lost.length > 0, isRelated })) return
  const names = lost.map((record) => ('name' in record ? record.name : record.accessorId))
  throw new NeedsConsent(
    `no ${kind} are replicated, not even revocations, because that would delete or replace some that did not come from this primary datacenter: ${listSome(names, listedMax)}. ` +
      'Create what you need in the primary datacenter, save a snapshot here, and send PUT /v1/config-accept-primary here to discard them',
  )
}

const idOf = (record: Copied): string => ('accessorId' in record ? record.accessorId : record.id)
const isCopy = (record: Copied | undefined): boolean => !!record && !('isLocal' in record && record.isLocal)

function dataOf({ createIndex: _created, modifyIndex: _modified, ...data }: Copied): object {
  return data
}
