/** Opens the features that any agent may use. Features that provide something specific to the core are called by name. */
import type { DnsObserver } from './dns/responder.ts'
import type { AgentAccess } from './features/acl/on-agent.ts'
import { openConsumers, type RecordIn } from './features/consumers/on-agent.ts'
import { openFeatures, type AgentBasics, type FeatureOnAgent, type XdsObserver } from './features/feature.ts'
import { features } from './features/features.ts'
import { openXds } from './features/mesh/xds/feature.ts'
import type { ConditionSource } from './ports/conditions.ts'
import type { AgentSelf } from './ports/self.ts'

export interface AgentFeatures extends Required<Pick<AgentSelf, 'selfFields'>> {
  /** The features in use, in start order. */
  readonly used: readonly FeatureOnAgent[]
  /** Undefined if ACLs are disabled. */
  readonly access: AgentAccess | undefined
  readonly dnsObserver: DnsObserver | undefined
  readonly recordIn: RecordIn | undefined
  readonly xdsObserver: XdsObserver | undefined
}

export async function openAgentFeatures(
  basics: AgentBasics,
  currentConditions: ConditionSource,
): Promise<AgentFeatures> {
  const acl = basics.config.acl.enabled ? await import('./features/acl/on-agent.ts') : undefined
  const access = await acl?.openAccess(basics)
  const consumers = openConsumers(basics)
  const xds = openXds(basics, currentConditions)
  const used = [...(access ? [access] : []), consumers, ...(await openFeatures(features, basics)), xds]
  return {
    used,
    access,
    dnsObserver: consumers.dnsObserver,
    recordIn: consumers.recordIn,
    xdsObserver: consumers.xdsObserver,
    selfFields: xds.selfFields,
  }
}
