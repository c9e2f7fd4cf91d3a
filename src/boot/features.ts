/** Phase 2: the features that any agent may use. Features that provide something specific to the core are called by name. */
import type { DnsObserver } from '../dns/responder.ts'
import type { AgentAccess } from '../features/acl/on-agent.ts'
import { openConsumers, type RecordIn } from '../features/consumers/on-agent.ts'
import { openFeatures, type AgentBasics, type FeatureOnAgent, type XdsObserver } from '../features/feature.ts'
import { features } from '../features/features.ts'
import { openXds } from '../features/mesh/xds/feature.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { AgentSelf } from '../ports/self.ts'
import type { Basics } from './basics.ts'

export interface AgentFeatures extends Required<Pick<AgentSelf, 'selfFields'>> {
  /** The features in use, in start order. */
  readonly used: readonly FeatureOnAgent[]
  /** Both are undefined if ACLs are disabled. */
  readonly access: AgentAccess | undefined
  readonly tokens: AgentTokens | undefined
  readonly dnsObserver: DnsObserver | undefined
  readonly recordIn: RecordIn | undefined
  readonly xdsObserver: XdsObserver | undefined
}

export async function openAgentFeatures({
  config,
  tools,
  conditions,
  network,
  secured,
}: Basics): Promise<AgentFeatures> {
  const basics: AgentBasics = { config, tools, conditions }
  const acl = config.acl.enabled ? await import('../features/acl/on-agent.ts') : undefined
  const access = await acl?.openAccess(basics, secured?.tokens)
  const consumers = openConsumers(basics)
  const xds = openXds(basics, () => conditions.current())
  const used = [...(access ? [access] : []), consumers, ...(await openFeatures(features, basics)), xds]
  conditions.add(() => [...tools.followMonitor.conditions(), ...network.certificates.conditions()])
  access?.tokens.onChange(tools.followMonitor.notifyInputChange)
  return {
    used,
    access,
    tokens: access?.tokens,
    dnsObserver: consumers.dnsObserver,
    recordIn: consumers.recordIn,
    xdsObserver: consumers.xdsObserver,
    selfFields: xds.selfFields,
  }
}
