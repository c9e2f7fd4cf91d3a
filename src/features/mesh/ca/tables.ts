/** The three CA tables, which mirror Consul's, and the command that writes them atomically. Pure. */
import { field, internal, optional, record, stamps, type Stamped } from '../../../records/record.ts'
import { anything, count, flag, labels, text, time, type TypeOf } from '../../../records/types.ts'
import type { Rows } from '../../../state/schema/rows.ts'
import {
  table,
  type CommandDeclaration,
  type StateView,
  type Table,
  type Unstamped,
} from '../../../state/schema/table.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { hidden, shownConfig } from './configuration.ts'
import { rootFields } from './records.ts'
import { shownVaultConfig, vaultProvider } from './vault-configuration.ts'

const storedRoot = record(
  { ...rootFields, rotatedOutAtMs: field('RotatedOutAt', time, { empty: 'omitted' }), ...stamps },
  { ignored: ['SigningCert', 'SigningKey'] },
)

const storedKey = record({
  /** See `keyIdOf`. */
  id: field('ID', text),
  /** The key of `intermediateCert` if there is one, or else of `rootCert`. All three are PEM. */
  privateKey: field('PrivateKey', text),
  rootCert: field('RootCert', text),
  intermediateCert: field('IntermediateCert', text),
  ...stamps,
})

const storedConfiguration = record({
  /** The trust domain without `.consul`. */
  clusterId: field('ClusterID', text),
  provider: field('Provider', text),
  config: field('Config', anything),
  state: field('State', labels),
  forceWithoutCrossSigning: field('ForceWithoutCrossSigning', flag),
  /** Leaves issued before the last change of `LeafCertTTL` may be valid until this time. */
  earlierLeavesEndMs: internal(count),
  /** Release 0.4.0 stored the `vault` provider from Consul snapshots without using it, and an upgrade must not activate it. */
  usesVault: optional(internal(flag)),
  ...stamps,
})

export type StoredRoot = TypeOf<typeof storedRoot>
export type StoredKey = TypeOf<typeof storedKey>
export type StoredConfiguration = TypeOf<typeof storedConfiguration>

export interface Authority {
  readonly configuration: Unstamped<StoredConfiguration>
  readonly roots: readonly Unstamped<StoredRoot>[]
  readonly keys: readonly Unstamped<StoredKey>[]
}

/** Replaces all records. The result is `done: false` if the CA has changed since `version`. */
export interface SetAuthorityCommand extends Authority {
  readonly type: 'set-authority'
  readonly version: number
}

/** A no-op. Each leaf takes the index of such an entry, so that a newer leaf always has a higher index. */
export interface CountLeafCommand {
  readonly type: 'count-leaf'
}

declare module '../../../state/commands/command.ts' {
  interface FeatureCommands {
    readonly meshAuthority: SetAuthorityCommand | CountLeafCommand
  }
}

/** The index of the last write to any of these records; 0 if there are none. */
export function versionOf(...all: readonly (readonly Stamped[])[]): number {
  return Math.max(0, ...all.flat().map(({ modifyIndex }) => modifyIndex))
}

const setAuthority: CommandDeclaration<SetAuthorityCommand> = {
  type: 'set-authority',
  number: 110,
  apply(command, state, index) {
    const [roots, keys] = [state.rows(rootTable), state.rows(keyTable)]
    const configurations = state.rows(configurationTable)
    if (versionOf(roots.all(), keys.all(), configurations.all()) !== command.version) return { done: false }
    replace(roots, command.roots, index)
    replace(keys, command.keys, index)
    replace(configurations, [command.configuration], index)
    return { done: true }
  },
  growth: ({ roots, keys, configuration }, state: StateView) =>
    state.rows(rootTable).growth(roots, []) +
    state.rows(keyTable).growth(keys, []) +
    state.rows(configurationTable).growth([configuration], []),
  // A full registry must not let certificates expire.
  mayUseReserve: () => true,
}

function replace<Row extends Stamped>(
  rows: Rows<Row, never, never>,
  wanted: readonly Unstamped<Row>[],
  index: number,
): void {
  const kept = new Set(wanted.map((data) => rows.keyOf(data)))
  for (const row of rows.all()) if (!kept.has(rows.keyOf(row))) rows.delete(rows.keyOf(row), index)
  for (const data of wanted) {
    const before = rows.get(rows.keyOf(data))
    if (!before || !sameContent(before, rows.stamped(data, before.modifyIndex))) rows.put(data, index)
  }
}

const countLeaf: CommandDeclaration<CountLeafCommand> = {
  type: 'count-leaf',
  number: 111,
  apply: () => ({ done: true }),
  growth: () => 0,
}

/** A leader creates a CA if there is none, so every cluster has these records even if nobody uses the mesh. */
const common = {
  command: [setAuthority, countLeaf],
  isDerived: true,
  isNewAfterRestore: true,
} as const

export const rootTable: Table<StoredRoot, never, never> = table({
  ...common,
  name: 'CA root',
  record: storedRoot,
  key: ({ id }) => id,
  snapshotKind: 110,
  consul: {
    type: 13,
    convert(fields) {
      const root = storedRoot.read(fields)
      // Certificates of other CAs have serial numbers of 64 bits and more.
      return { ...root, serialNumber: Math.abs(root.serialNumber) % 2 ** 53 }
    },
  },
  lostAs: 'root certificates of the service mesh',
  decodedAs: 'ConnectCA',
  // The leader removes old roots and their keys at any time.
  migrate: { isTransient: true, isIgnored: ({ active }) => !active },
})

export const keyTable: Table<StoredKey, never, never> = table({
  ...common,
  name: 'CA key',
  record: storedKey,
  key: ({ id }) => id,
  snapshotKind: 111,
  consul: { type: 14 },
  lostAs: 'signing keys of the service mesh',
  decodedAs: 'ConnectCAProviderState',
  decode: (key) => storedKey.toJson({ ...key, privateKey: key.privateKey && hidden }),
})

export const configurationTable: Table<StoredConfiguration, never, never> = table({
  ...common,
  name: 'CA configuration',
  record: storedConfiguration,
  key: () => 'authority',
  snapshotKind: 112,
  consul: {
    type: 15,
    convert(fields) {
      const stored = storedConfiguration.read(fields)
      return stored.provider === vaultProvider ? { ...stored, usesVault: true } : stored
    },
  },
  decodedAs: 'ConnectCAConfig',
  migrate: { isTransient: true },
  decode: (stored) => ({ ...configurationJson(stored), ClusterID: stored.clusterId }),
})

export function configurationJson(stored: StoredConfiguration): object {
  const config = (stored.provider === vaultProvider ? shownVaultConfig : shownConfig)(stored.config)
  return { ...storedConfiguration.toJson({ ...stored, config }), ClusterID: undefined }
}

export const tables: readonly Table[] = [rootTable, keyTable, configurationTable]
