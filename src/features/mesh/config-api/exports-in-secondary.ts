/**
 * A secondary forwards writes of config entries to the primary, but never one of `exported-services`. The team of a
 * secondary that wrote its own exports would replace the primary's, whose peers would lose their services and get others.
 */
import { badRequest } from '../../../base/failure.ts'
import { foldCase } from '../../../state/topics.ts'
import { claimedExports, exportsId } from '../entries/exports-claim.ts'
import type { ExportedServices } from '../entries/kinds/exported-services.ts'
import type { MeshContext } from '../entries/primary.ts'
import { idOf, type EntryChange } from '../writes/apply.ts'

type Context = Pick<MeshContext, 'registry' | 'primaryDatacenter'>

/** Throws unless the changes only withdraw from the entry that this secondary has kept from its time as a primary. */
export function requireWithdrawal(context: Context, changes: readonly EntryChange[]): void {
  const own = claimedExports(context.registry.state)
  if (!own) throw refusal(context, 'does not forward exported-services to the primary')
  for (const change of changes) {
    if (idOf(change).kind !== exportsId.kind)
      throw refusal(context, 'cannot change exported-services in one batch with other entries')
    const added = 'put' in change ? firstAdded(own, change.put as ExportedServices) : undefined
    if (added) throw refusal(context, `can only withdraw from its exported-services, not add ${added}`)
  }
}

function firstAdded(before: ExportedServices, after: ExportedServices): string | undefined {
  const keyOf = (service: string, peer: string): string => foldCase(`${service}\0${peer}`)
  const known = new Set(
    before.services.flatMap(({ name, consumers }) => consumers.map(({ peer }) => keyOf(name, peer))),
  )
  for (const { name, consumers } of after.services) {
    const added = consumers.find(({ peer }) => !known.has(keyOf(name, peer)) && !known.has(keyOf('*', peer)))
    if (added) return `${name} for ${added.peer}`.slice(0, 200)
  }
  return undefined
}

function refusal({ registry: { datacenter }, primaryDatacenter: primary }: Context, problem: string): Error {
  const here = `change the exports of ${datacenter} with 'proconsul services export' and 'unexport'`
  const there = `those of ${primary} with -datacenter=${primary} or ?dc=${primary}`
  return badRequest(`the secondary datacenter ${datacenter} ${problem}; ${here}, and ${there}`)
}
