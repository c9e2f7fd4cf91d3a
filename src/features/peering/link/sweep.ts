/** Deletes the rows of peerings that were deleted or terminated. Readers have stopped seeing them already. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { importKey, importTable } from '../state/imports.ts'
import { hasImports, peeringTable } from '../state/peerings.ts'

/** Applying this many takes a few milliseconds. */
export const rowsPerEntry = 100

export function sweepTask(registry: Pick<Registry, 'state' | 'write'>): LeaderTask {
  const { state } = registry
  const peerings = state.table(peeringTable)
  return {
    purpose: 'delete the imports of former peers',
    topics: peerings.all().topics,
    async run(leading) {
      for (const peer of state.table(importTable).rows().valuesOf('peer'))
        await sweepImports(registry, peer, leading)
    },
  }
}

/** Does nothing while readers see the rows. */
export async function sweepImports(
  registry: Pick<Registry, 'state' | 'write'>,
  peer: string,
  life: Cancellation,
): Promise<void> {
  const isStale = (): boolean => !hasImports(registry.state.table(peeringTable).rows().get(peer))
  const rows = isStale() ? registry.state.table(importTable).rows().where('peer', peer) : []
  for (let at = 0; at < rows.length && isStale() && !life.cancelled; at += rowsPerEntry)
    await registry.write({ type: 'sweep-imports', keys: rows.slice(at, at + rowsPerEntry).map(importKey) })
}
