/** The server part of protection. See `ServerFeature`. */
import { stopAll } from '../../base/stop.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { ProtectionLeader } from './leader.ts'
import { isKept, isProtecting, protections, recentInstances, type Protection } from './records.ts'

export async function open({ registry, tools }: ServerPorts): Promise<FeatureOnServer> {
  let leader: ProtectionLeader | undefined
  const keptOf = (protection: Protection): number => {
    const warning = registry.state.table(recentInstances).rows().where('warning', protection.service)
    const failed = isProtecting(protection) ? protection.failed : 0
    return failed + warning.filter((each) => isKept(each, protection)).length
  }
  const kept = (): readonly number[] =>
    registry.state.table(protections).rows().where('health', 'troubled').map(keptOf).filter(Boolean)
  tools.metrics.gauge('protection.services', () => kept().length)
  tools.metrics.gauge('protection.instances', () => kept().reduce((sum, count) => sum + count, 0))
  tools.metrics.gauge('protection.misconfigured', () => leader?.policies.servicesWithProblems)
  return {
    whileLeader(repeat) {
      leader = new ProtectionLeader(registry, tools)
      return stopAll([repeat(leader), () => (leader = undefined)])
    },
  }
}
