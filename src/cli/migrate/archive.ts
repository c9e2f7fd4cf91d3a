/** A snapshot of either cluster in memory. Both must fit into the memory of a server anyway. */
import { locate } from '../../../sdk/src/transport/request.ts'
import { readSections } from '../../state/namespaces/sections.ts'
import { hasOwnStore, namespaceTable, type NamespaceRecord } from '../../state/namespaces/table.ts'
import { inOurFormat, type Omission } from '../../archive/consul-state.ts'
import { openArchive } from '../../archive/read-archive.ts'
import type { ListedRecord } from '../../state/index.ts'
import type { AgentApi } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import { Content } from './content.ts'
import { longRequest } from './long-request.ts'
import { loadTables } from '../../features/feature.ts'
import { features } from '../../features/features.ts'
import { peeringTable, type Peering } from '../../features/peering/state/peerings.ts'

/** `stale`: also from a server without a leader. */
export function fetchArchive(api: AgentApi, { stale = false } = {}): Promise<Buffer> {
  return longRequest(api, locate('GET /v1/snapshot', { query: { stale } }))
}

/** Returns the records that are not supported. Throws a `CliError` if the archive cannot be read. */
export async function readArchive(
  bytes: Buffer,
  take: (record: ListedRecord) => void,
  takeOfNamespace: (record: ListedRecord, namespace: string) => void = () => {},
): Promise<readonly Omission[]> {
  const omissions: Omission[] = []
  const tables = await loadTables(features)
  try {
    const { state } = await openArchive([bytes])
    const reader = readSections(tables, (record, namespace) => {
      // Consul has only `default`.
      if (namespace === undefined) take(record)
      else takeOfNamespace(record, namespace)
    })
    for await (const chunk of inOurFormat(tables, state, (omission) => omissions.push(omission)))
      reader.add(chunk)
    reader.end()
  } catch (error) {
    throw new CliError(`Error reading the snapshot: ${(error as Error).message}`)
  }
  return omissions
}

/** The names of the peerings in all namespaces of one of our snapshots. */
export async function peeringsIn(bytes: Buffer): Promise<readonly string[]> {
  const names: string[] = []
  const take = (listed: ListedRecord, namespace?: string): void => {
    if (listed.type !== 'declared' || listed.table.name !== peeringTable.name) return
    const { name } = listed.record as Peering
    names.push(namespace === undefined ? name : `${name} in namespace ${namespace}`)
  }
  await readArchive(bytes, take, take)
  return names
}

/** The names of the namespaces besides `default`. */
export async function namespacesIn(bytes: Buffer): Promise<Set<string>> {
  const names = new Set<string>()
  await readArchive(bytes, (listed) => {
    if (listed.type !== 'declared' || listed.table.name !== namespaceTable.name) return
    const record = listed.record as NamespaceRecord
    if (hasOwnStore(record)) names.add(record.name)
  })
  return names
}

export async function contentOf(bytes: Buffer): Promise<Content> {
  const content = new Content(await loadTables(features), Date.now())
  await readArchive(bytes, (record) => content.add(record))
  return content.end()
}
