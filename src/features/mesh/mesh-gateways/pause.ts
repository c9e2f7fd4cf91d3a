/** Enables mesh gateway modes if that affects no traffic, and otherwise shows operators how to enable them. */
import type { Condition } from '../../../domain/condition.ts'
import { forEachInSteps, runSteps } from '../../../base/steps.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { changeTable, type Command, type StateReader } from '../../../state/index.ts'
import type { ConfigEntry } from '../entries/entry.ts'
import { gatewayModesIn, gatewayModesOf, pauseKey, pauseTable } from '../entries/gateway-modes.ts'
import { entryTable } from '../entries/table.ts'
import { modesPath } from './routes.ts'

const lookEveryMs = 60_000

export const endPause: Command = changeTable(pauseTable, [{ delete: pauseKey }])

const isPaused = (state: StateReader): boolean => state.table(pauseTable).rows().size > 0

/** `bootstrap` holds the entries from this server's configuration. */
export function endUnneededPause(
  registry: Pick<Registry, 'state' | 'write'>,
  bootstrap: readonly ConfigEntry[],
): LeaderTask {
  const { state } = registry
  return {
    purpose: 'enable mesh gateway modes',
    topics: state.table(pauseTable).all().topics,
    async run() {
      if (!isPaused(state)) return Infinity
      const { restores } = state
      const entries = [...bootstrap, ...state.table(entryTable).rows().all()]
      const isNeeded = entries.some((entry) => gatewayModesIn(entry).length > 0) || (await hasMode(state))
      if (!isNeeded && restores === state.restores) await registry.write(endPause)
      return lookEveryMs
    },
  }
}

async function hasMode(state: StateReader): Promise<boolean> {
  const nodes = state.nodesWithServices()
  const steps = nodes.prepare?.()
  if (steps) await runSteps(steps)
  let isFound = false
  await forEachInSteps(nodes.run().value, ({ services }) => {
    isFound ||= services.some(({ proxy }) => proxy && gatewayModesOf([proxy, ...proxy.upstreams]).length > 0)
  })
  return isFound
}

export function pauseConditions(state: StateReader): readonly Condition[] {
  if (!isPaused(state)) return []
  const message =
    'entries or proxies from before the upgrade have a MeshGateway.Mode, which still has no effect, so calls to other ' +
    `datacenters go directly; start the mesh gateways and send PUT ${modesPath}, or remove the modes`
  return [{ code: 'mesh-gateway-modes-off', message }]
}
