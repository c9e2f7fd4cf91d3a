/** What `snapshot restore` reports about an archive, which it reads as a stream. */
import { readSections } from '../../state/namespaces/sections.ts'
import { namespaceTable, type NamespaceRecord } from '../../state/namespaces/table.ts'
import { inOurFormat, type Omission } from '../../archive/consul-state.ts'
import type { Finding } from '../../archive/finding.ts'
import { openArchive } from '../../archive/read-archive.ts'
import { instanceTable, type InstanceRow } from '../../features/cluster-services/tables.ts'
import { loadTables } from '../../features/feature.ts'
import { features } from '../../features/features.ts'
import { entryFindings } from '../../features/mesh/config-api/consul/findings.ts'
import type { ConfigEntry } from '../../features/mesh/entries/entry.ts'
import { entryTable } from '../../features/mesh/entries/table.ts'
import type { Stamped } from '../../state/index.ts'
import type { Instance } from '../backup/cluster-services.ts'

export interface Surveyed {
  /** Records of a Consul snapshot that are not supported. Those that only Consul's own servers use are left out. */
  readonly omissions?: readonly Omission[]
  /** About config entries that are restored, but do not work as in Consul. */
  readonly findings?: readonly Finding[]
  readonly clusterServices?: readonly Instance[]
  readonly namespaces?: readonly NamespaceRecord[]
}

export async function surveyOf(archive: AsyncIterable<Buffer>): Promise<Surveyed> {
  const omissions: Omission[] = []
  const entries: Stamped[] = []
  const clusterServices: Instance[] = []
  const namespaces: NamespaceRecord[] = []
  const tables = await loadTables(features)
  const reader = readSections(tables, (each, namespace) => {
    if (each.type === 'declared' && each.table.name === entryTable.name) entries.push(each.record)
    if (each.type === 'declared' && each.table.name === instanceTable.name)
      clusterServices.push({ ...(each.record as InstanceRow), namespace })
    if (each.type === 'declared' && each.table.name === namespaceTable.name)
      namespaces.push(each.record as NamespaceRecord)
  })
  const { state } = await openArchive(archive)
  const content = inOurFormat(tables, state, (omission) => {
    if (omission.data !== undefined) omissions.push(omission)
  })
  for await (const chunk of content) reader.add(chunk)
  return {
    omissions,
    findings: entryFindings(entries as ConfigEntry[]),
    clusterServices,
    namespaces,
  }
}
