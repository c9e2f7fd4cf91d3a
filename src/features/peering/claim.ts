/** The leader's task that records whose the entry `exported-services` is, and drops a leftover after a promotion. */
import type { Logger } from '../../base/logger.ts'
import type { Registry } from '../../ports/registry.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import { changeTable } from '../../state/schema/change-table.ts'
import {
  claimTable,
  exportsClaim,
  exportsId,
  listExports,
  storedExports,
} from '../mesh/entries/exports-claim.ts'
import type { ExportedServices } from '../mesh/entries/kinds/exported-services.ts'
import { switchOrigin } from '../mesh/entries/origin.ts'
import { changeEntries } from '../mesh/writes/apply.ts'
import { effectTopics, isEntryInEffect } from './core/entry-in-effect.ts'
import { peeringTable } from './state/peerings.ts'

type Store = Pick<Registry, 'state' | 'write'>

const purpose = 'record whether the entry exported-services belongs to this datacenter'

export function claimInPrimary(registry: Store, log: Logger): LeaderTask {
  const { state } = registry
  // A new cluster's first peering and first entry may arrive together, before the entries are recorded as its own.
  // That looks like a promotion. But a replica is older than this leadership.
  const indexAtElection = storedExports(state)?.modifyIndex
  const isLeftover = ({ modifyIndex }: ExportedServices): boolean =>
    !isEntryInEffect(state, 'primary') &&
    (exportsClaim(state) !== undefined || modifyIndex === indexAtElection)
  return {
    purpose,
    topics: [...effectTopics(state), ...state.table(peeringTable).all().topics],
    async run() {
      const entry = storedExports(state)
      if (entry && isLeftover(entry)) return drop(registry, entry, log)
      // With a peering, this must precede the first entry. The next leader would otherwise take that for a replica.
      if (entry || state.table(peeringTable).rows().size > 0) await switchOrigin(registry, 'own')
      if (entry) await claim(registry, 0)
    },
  }
}

/** An entry without a claim has had no effect here, and the claim keeps it so. */
export function claimInSecondary(registry: Store): LeaderTask {
  return {
    purpose,
    topics: effectTopics(registry.state),
    async run() {
      const entry = storedExports(registry.state)
      if (entry) await claim(registry, entry.modifyIndex)
    },
  }
}

async function claim(registry: Store, leftoverIndex: number): Promise<void> {
  if (exportsClaim(registry.state)) return
  await registry.write(changeTable(claimTable, [{ put: { name: exportsId.name, leftoverIndex } }]))
}

async function drop(registry: Store, entry: ExportedServices, log: Logger): Promise<void> {
  const { result } = await registry.write(changeEntries([{ delete: exportsId, cas: entry.modifyIndex }]))
  if ('refused' in result) throw new Error(result.refused)
  if (result.done)
    log.warn('dropped the entry exported-services, which had no effect before this promotion', {
      listed: listExports(entry),
    })
}
