/** On the leader: creates the secret of the servers, and removes what direct changes of the catalog have left behind. */
import { randomBytes } from 'node:crypto'
import type { Clock } from '../../../base/clock.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Registry } from '../../../ports/registry.ts'
import { leaderMoved } from '../../../server/registry.ts'
import { level } from '../tables.ts'
import type { JobBoard, Leftovers } from './job-board.ts'

interface TidyParts {
  readonly registry: Pick<Registry, 'state' | 'write'>
  readonly board: Pick<JobBoard, 'leftovers'>
  readonly clock: Clock
  readonly log: Logger
}

const pauseMs = 250
/** For each list in one log entry. */
const itemsMax = 256

export function keepTidy({ registry, board, clock, log }: TidyParts): Stop {
  const { state } = registry
  let tidied: Leftovers | undefined
  let isStopped = false
  const pass = async (): Promise<void> => {
    if (state.formatLevel < level) return
    if (state.metadata('server-secret') === undefined)
      await registry.write({
        type: 'set-metadata',
        key: 'server-secret',
        value: randomBytes(32).toString('hex'),
      })
    const { leftovers } = board
    if (leftovers === tidied) return
    const count = Math.max(leftovers.services.length, leftovers.checks.length, leftovers.nodes.length)
    for (let at = 0; at < count && !isStopped; at += itemsMax) {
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
  const run = async (): Promise<void> => {
    await pass().catch((error: unknown) => {
      if (!leaderMoved(error)) log.warn('could not tidy cluster services; retrying', { error: String(error) })
    })
    if (!isStopped) cancel = clock.after(pauseMs, () => void run())
  }
  let cancel = clock.after(0, () => void run())
  return () => {
    isStopped = true
    cancel()
  }
}
