/** What servers need of protection. See `ServerFeature`. */
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { ProtectionLeader } from './leader.ts'
import { isProtecting, protections, type Protection } from './records.ts'

export async function open({ registry, tools }: ServerPorts): Promise<FeatureOnServer> {
  let leader: ProtectionLeader | undefined
  const active = (): readonly Protection[] =>
    registry.state.table(protections).rows().where('health', 'troubled').filter(isProtecting)
  tools.metrics.gauge('protection.services', () => active().length)
  tools.metrics.gauge('protection.instances', () => active().reduce((sum, { failed }) => sum + failed, 0))
  tools.metrics.gauge('protection.misconfigured', () => leader?.policies.servicesWithProblems)
  return {
    whileLeader() {
      leader = new ProtectionLeader(registry, tools)
      return () => {
        leader?.stop()
        leader = undefined
      }
    },
  }
}
