/** The peerings of one namespace, with their secrets. Pure. */
import { field, internal, optional, record, stamps } from '../../../records/record.ts'
import { choice, count, flag, labels, text, texts, type TypeOf } from '../../../records/types.ts'
import type { Command } from '../../../state/commands/command.ts'
import { table, type CommandDeclaration, type Table, type Unstamped } from '../../../state/schema/table.ts'
import { foldCase } from '../../../state/topics.ts'
import { entryLabel } from '../../mesh/entries/entry.ts'
import { claimTable, exportsId } from '../../mesh/entries/exports-claim.ts'
import { entryTable } from '../../mesh/entries/table.ts'

const dialerFields = {
  /** The acceptor's `id`. */
  peerId: field('PeerID', text),
  serverName: field('PeerServerName', text),
  roots: field('PeerCAPems', texts),
  addresses: field('PeerServerAddresses', texts),
  /** If there are any, they replace `addresses`. */
  manualAddresses: field('ManualServerAddresses', texts),
  streamSecret: internal(text),
}

const acceptorFields = {
  certificate: internal(text),
  privateKey: internal(text),
  /** Of the secret in the newest token, until that is used. */
  tokenHash: internal(text),
  /** 0 for a token that never expires. */
  tokenExpiresMs: internal(count),
  /** Of the stream secret that a token was exchanged for. It replaces the active one when a stream first presents it. */
  pendingHash: internal(text),
  activeHash: internal(text),
}

const peering = record({
  id: field('ID', text),
  name: field('Name', text),
  meta: field('Meta', labels),
  state: field('State', choice('PENDING', 'ESTABLISHING', 'ACTIVE', 'FAILING', 'TERMINATED')),
  stateSinceMs: field('StateSinceMs', count),
  /** The peer's datacenter. */
  datacenter: field('Datacenter', text),
  /** Case-folded. */
  sharedNames: field('SharedNames', texts),
  /** Those of `sharedNames` that also appear in the lists of services and checks. */
  listedNames: optional(field('ListedNames', texts)),
  exports: field('Exports', texts),
  /**
   * True until a new peering has its first list of services, and again from its termination. Rows under its name are
   * then left over from an earlier link: readers ignore them, and the leader deletes them.
   */
  isListAwaited: internal(flag),
  /** The case-folded services of that first list whose instances have not been stored yet. */
  awaited: internal(texts),
  /** When the timer of `peering-down` started, or 0. */
  downSinceMs: internal(count),
  /** Whether that timer has run out. */
  isDown: internal(flag),
  /** The shared names that `shared-name-empty` reports. A new leader goes on reporting them. */
  emptyNames: internal(texts),
  /** The namespace of the other half, if that is in this datacenter. While `TERMINATED`, one that was deleted. */
  pairedNamespace: internal(text),
  ...dialerFields,
  ...acceptorFields,
  ...stamps,
})

export type Peering = TypeOf<typeof peering>
export type PeeringPatch = Partial<Omit<Unstamped<Peering>, 'id' | 'name'>>

/** Commands name the ID too, so that a late one cannot reach a new peering of the same name. */
export type PeeringRef = Pick<Peering, 'name' | 'id'>

export const withoutRole = {
  peerId: '',
  serverName: '',
  roots: [],
  addresses: [],
  manualAddresses: [],
  streamSecret: '',
  certificate: '',
  privateKey: '',
  tokenHash: '',
  tokenExpiresMs: 0,
  pendingHash: '',
  activeHash: '',
  pairedNamespace: '',
} as const satisfies PeeringPatch

const newPeering = {
  meta: undefined,
  state: 'PENDING',
  stateSinceMs: 0,
  datacenter: '',
  sharedNames: [],
  exports: [],
  isListAwaited: true,
  awaited: [],
  downSinceMs: 0,
  isDown: false,
  emptyNames: [],
  ...withoutRole,
} as const satisfies Required<Omit<PeeringPatch, 'listedNames'>>

/** In PEM. */
export interface Identity {
  readonly certificate: string
  readonly privateKey: string
}

/** What stays the same for as long as the secret does. Roots and addresses change. */
export interface DialerRole extends Pick<Peering, 'peerId' | 'serverName'> {
  readonly kind: 'dialer'
  readonly secret: string
}

export type Role =
  | DialerRole
  | { readonly kind: 'acceptor'; readonly identity: Identity }
  /** After a restore on other servers, and after the peer has deleted its half. */
  | { readonly kind: 'disconnected' }

export function roleOf({ streamSecret, peerId, serverName, certificate, privateKey }: Peering): Role {
  if (streamSecret !== '') return { kind: 'dialer', secret: streamSecret, peerId, serverName }
  if (privateKey !== '') return { kind: 'acceptor', identity: { certificate, privateKey } }
  return { kind: 'disconnected' }
}

export const isDialer = (each: Peering): boolean => roleOf(each).kind === 'dialer'
export const isAcceptor = (each: Peering): boolean => roleOf(each).kind === 'acceptor'
export const hasSecrets = (each: Peering): boolean => roleOf(each).kind !== 'disconnected'

/** Whether both records lead to the same peer with the same secret. */
export const isSameLink = (a: Peering, b: Peering | undefined): boolean =>
  a.id === b?.id && a.streamSecret === b.streamSecret && a.activeHash === b.activeHash

/** Whether readers may see the rows under the peering's name. The leader deletes other rows in the background. */
export const hasImports = (each: Peering | undefined): each is Peering =>
  each !== undefined && !each.isListAwaited

/** Whether reads must fail, because an empty answer would be a guess. Without `service`: whether any is awaited. */
export function isAwaited(each: Peering | undefined, service?: string): boolean {
  if (!each || each.state === 'TERMINATED') return false
  if (each.isListAwaited) return true
  return service === undefined ? each.awaited.length > 0 : each.awaited.includes(foldCase(service))
}

/** The fields that a change can require to be as its author saw them. */
export type Expected = Partial<
  Pick<Peering, 'modifyIndex' | 'state' | 'streamSecret' | 'tokenHash' | 'pendingHash' | 'activeHash'>
>

export interface ChangePeering extends PeeringRef {
  readonly type: 'change-peering'
  readonly verb: 'create' | 'update' | 'delete'
  readonly patch?: PeeringPatch
  readonly expected?: Expected
}

declare module '../../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly peerings: ChangePeering
  }
}

/** A listing ends with its share, also if the command does not mention the listings. */
function listingOnlyShared(each: Unstamped<Peering>): Unstamped<Peering> {
  if (!each.listedNames) return each
  const { listedNames: given, ...rest } = each
  const listedNames = [...new Set(given).intersection(new Set(each.sharedNames))]
  return { ...rest, ...(listedNames.length > 0 && { listedNames }) }
}

const changePeering: CommandDeclaration<ChangePeering> = {
  type: 'change-peering',
  number: 200,
  growth({ verb, name, id, patch }, state) {
    if (verb === 'delete') return 0
    const rows = state.rows(peeringTable)
    return rows.growth([{ id, name, ...newPeering, ...rows.get(name), ...patch }], [])
  },
  // A full registry must still record that a link has failed, and keep the secret that a token was spent for.
  mayUseReserve: ({ patch }) => !patch?.sharedNames && !patch?.listedNames?.length && !patch?.exports?.length,
  apply({ verb, name, id, patch, expected = {} }, state, index) {
    const rows = state.rows(peeringTable)
    const before = rows.get(name)
    const isIntended = verb === 'create' ? !before : before?.id === id
    const isAsExpected = Object.entries(expected).every(
      ([key, value]) => before?.[key as keyof Expected] === value,
    )
    const takesName = patch?.sharedNames?.some((each) =>
      rows.where('shared', each).some((owner) => owner.name !== name),
    )
    if (!isIntended || !isAsExpected || takesName) return { done: false }
    if (verb === 'delete') rows.delete(name, index)
    else rows.put(listingOnlyShared({ id, name, ...newPeering, ...before, ...patch }), index)
    return { done: true }
  },
}

/** With its secrets, a backup that is restored in staging would take over the link of production. */
function disconnected(saved: Peering, takenNames: ReadonlySet<string>, nowMs: number): Unstamped<Peering> {
  const isTerminated = saved.state === 'TERMINATED'
  return listingOnlyShared({
    ...saved,
    ...withoutRole,
    peerId: saved.peerId,
    sharedNames: saved.sharedNames.filter((name) => !takenNames.has(name)),
    ...(!isTerminated && { state: 'FAILING', stateSinceMs: nowMs, downSinceMs: nowMs, isDown: true }),
  })
}

const exportsEntry = [
  { table: entryTable, key: entryLabel(exportsId) },
  { table: claimTable, key: exportsId.name },
]

const changesExportsEntry = (command: Command): boolean =>
  (command.type === 'change-entries' || command.type === 'change-gateway-entries') &&
  command.changes.some(
    (change) => ('put' in change ? change.put : change.delete).kind === 'exported-services',
  )

export const peeringTable: Table<Peering, never, 'shared'> = table<Peering, never, 'shared'>({
  name: 'peering',
  record: peering,
  key: ({ name }) => name,
  groups: { shared: ({ sharedNames }) => sharedNames },
  command: [changePeering],
  snapshotKind: 200,
  consul: 'none',
  decodedAs: 'Peering',
  keepsNamespace: true,
  // A running peer must neither lose an export that is newer than the backup, nor regain one that was revoked since.
  preservedInRestore: (present) => (present.some(hasSecrets) ? exportsEntry : []),
  conflictsWithRestore: (command, recordCount) =>
    command.type === 'change-peering' || (recordCount > 0 && changesExportsEntry(command)),
  afterRestore({ saved, present }, { index, time }) {
    if (saved.length + present.length === 0) return undefined
    const existing = new Set(present.map(({ name }) => name))
    const takenNames = new Set(present.flatMap(({ sharedNames }) => sharedNames))
    const returning = saved
      .filter(({ name }) => !existing.has(name))
      .map((each) => ({
        ...disconnected(each, takenNames, time * 1_000),
        createIndex: each.createIndex,
        modifyIndex: index,
      }))
    return [...present, ...returning]
  },
})
