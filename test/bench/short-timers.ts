/** Loaded in front of agents that run from the sources. It shortens the intervals that have no setting. */
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'
import { withConstant, type Constant } from '../../bench/bundles.ts'

const constants: readonly Constant[] = [
  ['agent/local/sync/core/schedule.ts', 'readEveryMs', 3_000],
  ['agent/membership/coordinate-reports.ts', 'intervalMsMin', 2_000],
  ['boot/client-role.ts', 'rebalanceMs', Number(process.env['TEST_REBALANCE_MS'] ?? 100_000)],
  ['namespaces/agent/views.ts', 'reviewMs', 250],
]

registerHooks({
  load(url, context, next) {
    const constant = constants.find(([file]) => url.endsWith(`/src/${file}`))
    if (!constant) return next(url, context)
    const source = withConstant(readFileSync(new URL(url), 'utf8'), constant)
    return { format: 'module-typescript', source, shortCircuit: true }
  },
})
