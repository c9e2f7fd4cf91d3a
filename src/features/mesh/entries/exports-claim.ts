/**
 * The entry `exported-services` belongs to its datacenter, but release 0.10.0 also replicated it, and ignored it in every
 * secondary. The claim tells those leftovers from the datacenter's own entry, so that a change of role changes no export.
 * `src/features/peering/claim.ts` stores it. Pure.
 */
import { listSome } from '../../../base/list-some.ts'
import type { StateReader } from '../../../state/reader.ts'
import type { Stamped } from '../../../state/records.ts'
import type { TableRef } from '../../../state/schema/table.ts'
import type { ExportedServices } from './kinds/exported-services.ts'
import { entriesOf } from './table.ts'

export interface ExportsClaim extends Stamped {
  readonly name: string
  /** An entry whose `modifyIndex` is at most this is a leftover. Every later one is the datacenter's own. */
  readonly leftoverIndex: number
}

/** It has at most one record, under the name of the entry. */
export const claimTable: TableRef<ExportsClaim, never, never> = { name: 'claim of exports' }

export const exportsId = { kind: 'exported-services', name: 'default' } as const

type State = Pick<StateReader, 'table'>

export const storedExports = (state: State): ExportedServices | undefined =>
  entriesOf(state).get(exportsId.kind, exportsId.name)

export const exportsClaim = (state: State): ExportsClaim | undefined =>
  state.table(claimTable).rows().get(exportsId.name)

/** The entry, if it applies here in any role. */
export function claimedExports(state: State): ExportedServices | undefined {
  const entry = storedExports(state)
  const claim = exportsClaim(state)
  return entry && claim && entry.modifyIndex > claim.leftoverIndex ? entry : undefined
}

const listedMax = 50

/** For messages, such as `mail to dev, web to dev`. */
export function listExports({ services }: ExportedServices): string {
  const all = services.flatMap(({ name, consumers }) => consumers.map(({ peer }) => `${name} to ${peer}`))
  return listSome(all, listedMax)
}
