/** Runs on the leader: creates the servers' shared secret, and removes rows orphaned by direct catalog changes. */
import { randomBytes } from 'node:crypto'
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import type { JobBoard, Leftovers } from './job-board.ts'

interface CleanupParts {
  readonly registry: Pick<Registry, 'state' | 'write'>
  readonly board: Pick<JobBoard, 'leftovers'>
}

const pauseMs = 250
/** The maximum length of each list in one log entry. */
const itemsMax = 256

export function keepClean({ registry, board }: CleanupParts): LeaderTask {
  const { state } = registry
  let tidied: Leftovers | undefined
  const tidy = async (leading: Cancellation): Promise<void> => {
    if (state.metadata('server-secret') === undefined)
      await registry.write({
        type: 'set-metadata',
        key: 'server-secret',
        value: randomBytes(32).toString('hex'),
      })
    const { leftovers } = board
    if (leftovers === tidied) return
    const count = Math.max(leftovers.services.length, leftovers.checks.length, leftovers.nodes.length)
    for (let at = 0; at < count && !leading.cancelled; at += itemsMax) {
      const part = (list: readonly string[]): readonly string[] => list.slice(at, at + itemsMax)
      const { services, checks, nodes } = leftovers
      await registry.write({
        type: 'tidy-cluster-services',
        services: part(services),
        checks: part(checks),
        nodes: part(nodes),
      })
    }
    tidied = leftovers
  }
  return {
    purpose: 'clean up cluster services',
    run: (leading) => tidy(leading).then(() => pauseMs),
  }
}
