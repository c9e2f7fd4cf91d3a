/** The replicated records of a secured cluster, and the one command that changes them together with their tokens. Pure. */
import * as builtIn from '../../access/built-in.ts'
import { anonymousAccessorId } from '../../base/failure.ts'
import { field, record, stamps } from '../../records/record.ts'
import { choice, count, flag, list, text, texts, time, type TypeOf } from '../../records/types.ts'
import { accessTables } from '../../state/access-reader.ts'
import type { ChangeAccessCommand, PolicyData, TokenData } from '../../state/access.ts'
import type { RowReader } from '../../state/schema/rows.ts'
import { table } from '../../state/schema/table.ts'
import type { CommandDeclaration, Table, TableRef, Unstamped } from '../../state/schema/table.ts'
import { foldCase } from '../../state/topics.ts'
import { changeAccess } from '../acl/commands.ts'

export const invitationsMax = 1_000

const gossipKey = record({ clusterKey: field('ClusterKey', text), salt: field('Salt', text) })

/** The only row of its table. Cluster keys appear as fingerprints. */
const security = record({
  /** The key that the present tokens and invitations were issued under. */
  clusterKey: field('ClusterKey', text),
  /** The primary one first. While `adding`, the last is about to become that. */
  gossipKeys: field('GossipKeys', list(gossipKey)),
  step: field('Step', choice('settled', 'adding', 'using')),
  generation: field('Generation', count),
  /** The accessor ID of the token that all servers use. */
  serverToken: field('ServerToken', text),
  /** For each replaced key, its certificate for the authority of its successor. The newest first. */
  succession: field(
    'Succession',
    list(record({ from: field('From', text), certificate: field('Certificate', text) })),
  ),
  ...stamps,
})

const invitation = record({
  id: field('ID', text),
  secretHash: field('SecretHash', text),
  /** 0 is unlimited. */
  uses: field('Uses', count),
  used: field('Used', count),
  createdAt: field('CreatedAt', time),
  expiresAt: field('ExpiresAt', time, { empty: 'omitted' }),
  /** When it was used up or revoked. */
  closedAt: field('ClosedAt', time, { empty: 'omitted' }),
  isRevoked: field('Revoked', flag),
  node: field('Node', text),
  nodePrefix: field('NodePrefix', text),
  isEphemeral: field('Ephemeral', flag),
  /** IDs. */
  policies: field('Policies', texts),
  ...stamps,
})

const host = record({
  /** The SHA-256 of its public key. */
  key: field('Key', text),
  name: field('Name', text),
  nodeId: field('NodeID', text),
  invitation: field('Invitation', text),
  enrolledAt: field('EnrolledAt', time),
  isEphemeral: field('Ephemeral', flag),
  policies: field('Policies', texts),
  /** The accessor ID of its token, and the cluster key under which it has last fetched the secret. */
  token: field('Token', text),
  clusterKey: field('ClusterKey', text),
  removedAt: field('RemovedAt', time, { empty: 'omitted' }),
  ...stamps,
})

export type Security = TypeOf<typeof security>
export type InvitationRow = TypeOf<typeof invitation>
export type HostRow = TypeOf<typeof host>

/** Records to add or replace, in this order, after the removals. */
export interface Change {
  readonly security?: Unstamped<Security>
  readonly invitations?: readonly Unstamped<InvitationRow>[]
  readonly hosts?: readonly Unstamped<HostRow>[]
  readonly tokens?: readonly TokenData[]
  readonly policies?: readonly PolicyData[]
  readonly remove?: Readonly<Partial<Record<'invitations' | 'hosts' | 'tokens', readonly string[]>>>
  /** It counts as the bootstrap of ACLs. */
  readonly bootstraps?: boolean
}

/** The leader decides; the log only records. `revision` is the index of the change that it has last seen. */
interface ChangeEnrolmentCommand extends Change {
  readonly type: 'change-enrolment'
  readonly revision: number
}

declare module '../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly enrolment: ChangeEnrolmentCommand
  }
}

function accessOf({ tokens = [], policies = [], remove }: Change): ChangeAccessCommand {
  return { type: 'change-access', set: { tokens, policies }, remove: { tokens: remove?.tokens ?? [] } }
}

const changeEnrolment: CommandDeclaration<ChangeEnrolmentCommand> = {
  type: 'change-enrolment',
  number: 211,
  apply(command, state, index) {
    const before = state.rows(securityTable).get('')
    const after = command.security ?? before
    if (!after || command.revision !== (before?.modifyIndex ?? 0)) return { done: false }
    const result = changeAccess.apply(accessOf(command), state, index)
    if ('refused' in result) return result
    if (command.bootstraps) state.rows(accessTables.tokens).mark = index
    state.rows(securityTable).put(after, index)
    const [invitations, hosts] = [state.rows(invitationTable), state.rows(hostTable)]
    for (const id of command.remove?.invitations ?? []) invitations.delete(id, index)
    for (const key of command.remove?.hosts ?? []) hosts.delete(key, index)
    for (const row of command.invitations ?? []) invitations.put(row, index)
    for (const row of command.hosts ?? []) hosts.put(row, index)
    return result
  },
  // Only new hosts count. At the quota, one must still be removed, and a key replaced.
  growth(command, state) {
    const added = command.hosts?.filter(({ key }) => !state.rows(hostTable).get(key)) ?? []
    return (
      added.length && state.rows(hostTable).growth(added, []) + changeAccess.growth(accessOf(command), state)
    )
  },
}

const common = {
  command: [changeEnrolment],
  consul: 'none',
  migrate: { isTransient: true },
  // A restore into a secured cluster must not lock out its hosts, nor let removed ones back in.
  afterRestore: <Row>(rows: {
    readonly saved: readonly Row[]
    readonly present: readonly Row[]
    presentIn(other: TableRef<Security>): readonly Security[]
  }): readonly Row[] | undefined => {
    const kept = rows.presentIn(securityTable).length > 0 ? rows.present : rows.saved
    return kept.length > 0 ? kept : undefined
  },
} as const

const tokensOf = (accessorIds: readonly string[]): { table: TableRef; key: string }[] =>
  accessorIds.map((key) => ({ table: accessTables.tokens, key }))

/** An open cluster's backup lacks these. Until the leader had written them again, DNS would deny that any service exists. */
const neededByAgents = [
  ...[builtIn.managementPolicyId, builtIn.hostsPolicyId, builtIn.serversPolicyId].map((key) => ({
    table: accessTables.policies,
    key,
  })),
  ...tokensOf([anonymousAccessorId]),
].map((each) => ({ ...each, yields: true }))

export const securityTable: Table<Security, never, never> = table<Security>({
  ...common,
  name: 'cluster key',
  record: security,
  key: () => '',
  snapshotKind: 211,
  lostAs: 'records of the cluster key',
  decodedAs: 'ClusterKey',
  marksSecured: true,
  preservedInRestore: (present) =>
    present.flatMap(({ serverToken }) => [
      ...tokensOf([serverToken, builtIn.operatorAccessorId, builtIn.replicationAccessorId]),
      ...neededByAgents,
    ]),
  conflictsWithRestore: ({ type }) => type === changeEnrolment.type,
})

export const invitationTable: Table<InvitationRow, never, never> = table<InvitationRow>({
  ...common,
  name: 'invitation',
  record: invitation,
  key: ({ id }) => id,
  snapshotKind: 212,
  decodedAs: 'Invitation',
})

export type Hosts = RowReader<HostRow, 'name' | 'nodeId', 'removed'>

export const hostTable: Table<HostRow, 'name' | 'nodeId', 'removed'> = table<
  HostRow,
  'name' | 'nodeId',
  'removed'
>({
  ...common,
  name: 'enrolled host',
  record: host,
  key: ({ key }) => key,
  label: ({ name }) => name,
  unique: {
    name: ({ name, removedAt }) => (removedAt ? undefined : foldCase(name)),
    nodeId: ({ nodeId, removedAt }) => (removedAt ? undefined : nodeId),
  },
  groups: { removed: ({ name, removedAt }) => (removedAt ? foldCase(name) : undefined) },
  snapshotKind: 213,
  decodedAs: 'EnrolledHost',
  preservedInRestore: (present) => tokensOf(present.map(({ token }) => token)),
})

export const tables: readonly Table[] = [securityTable, invitationTable, hostTable]
