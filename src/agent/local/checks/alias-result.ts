import type { CheckData } from '../../../state/records.ts'
import type { CheckAction } from '../../../ports/local-services.ts'
import type { ProbeResult } from '../probes/probe.ts'

const outputCharactersMax = 1_024

export type Alias = Extract<CheckAction, { kind: 'alias' }>
export type Report = (result: ProbeResult) => void

/**
 * Counts the checks of the service and of its node. `exists`: whether the service exists, in case it has no checks.
 */
export function aliasResult(
  { node, service }: Alias,
  checks: readonly CheckData[],
  exists: boolean,
): ProbeResult {
  const relevant = checks.filter(({ serviceId }) => serviceId === '' || serviceId === service)
  if (!exists && !relevant.some(({ serviceId }) => serviceId === service)) {
    const place = node ? `node ${node}` : 'this agent'
    const output = service ? `Service ${service} could not be found on ${place}` : `There is no ${place}`
    return { status: 'critical', output }
  }
  const failing =
    relevant.find(({ status }) => status === 'critical') ??
    relevant.findLast(({ status }) => status === 'warning')
  if (failing) {
    const output = `Aliased check ${JSON.stringify(failing.name)} failing: ${failing.output}`
    // The output quotes other checks, which may be aliases of this one, so limit its length.
    return { status: failing.status, output: output.slice(0, outputCharactersMax) }
  }
  return { status: 'passing', output: relevant.length === 0 ? 'No checks found.' : 'All checks passing.' }
}
