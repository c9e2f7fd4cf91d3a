/** What the operator of this Consul cluster must know before the migration, ordered by importance. Pure. */
import type { Member } from '../../../sdk/src/gen/api.ts'
import type { Omission } from '../../archive/consul-state.ts'
import type { AgentSelf } from './agent-status.ts'
import { aboutPeers } from './peers.ts'
import type { Survey } from './survey.ts'
import type { Finding, Importance } from '../../archive/finding.ts'

export type { Finding, Importance }

export interface Facts {
  readonly consul: AgentSelf
  readonly datacenters: readonly string[]
  /** The servers and clients in the gossip pool. */
  readonly members: readonly Pick<Member, 'Name' | 'Tags'>[]
  /** The auth method names. Undefined if there can be none, or Consul is too old to ask. */
  readonly authMethods: readonly string[] | undefined
  readonly survey: Survey
  readonly omissions: readonly Omission[]
  /** The new cluster; undefined if it is not running yet. */
  readonly ours: AgentSelf | undefined
}

export const isServer = ({ Tags }: Pick<Member, 'Tags'>): boolean => Tags['role'] === 'consul'

export function findingsOf(facts: Facts): readonly Finding[] {
  const all = [
    ...aboutRelease(facts),
    ...aboutFederation(facts),
    ...aboutSettings(facts),
    ...aboutRecords(facts),
    ...aboutOurs(facts),
  ]
  const order: readonly Importance[] = ['solve', 'lost', 'different']
  return order.flatMap((importance) => all.filter((each) => each.importance === importance))
}

function find(importance: Importance, text: string, names: readonly string[] = []): Finding {
  return { importance, text, names }
}

export const isOld = ({ Config }: AgentSelf): boolean => /^(?:0|1\.[0-7])\./.test(Config.Version)

/** Whether datacenters share ACLs or a mesh. A primary cannot tell who follows it, so any other datacenter counts. */
export function movesWithOthers({ consul, datacenters, survey }: Facts): boolean {
  const isSecondary = primaryOf(consul) !== consul.Config.Datacenter
  // These have no proxy, but need the primary's intentions and CA too.
  if (isSecondary && survey.hasNativeServices) return true
  const isFederated = datacenters.length > 1 || isSecondary
  return isFederated && (aclOf(consul).ACLsEnabled === true || survey.hasProxies)
}

function primaryOf({ Config, DebugConfig = {} }: AgentSelf): string {
  return (DebugConfig['PrimaryDatacenter'] || DebugConfig['ACLDatacenter'] || Config.Datacenter) as string
}

function* aboutFederation(facts: Facts): Iterable<Finding> {
  const { consul, datacenters } = facts
  if (movesWithOthers(facts)) {
    const text =
      `Tokens, intentions and mesh certificates come from the primary datacenter, ${primaryOf(consul)}, and do not replicate between Consul and Proconsul. ` +
      'Stop no server yet: all datacenters that share this primary must move together'
    yield find('solve', text, datacenters)
  } else if (datacenters.length > 1) {
    const text =
      'Move one datacenter at a time, unless another one has mesh proxies. Requests and DNS names of other datacenters only work between servers of the same product'
    yield find('different', text, datacenters)
  }
}

function* aboutRelease({ consul, authMethods = [], survey }: Facts): Iterable<Finding> {
  const { Version } = consul.Config
  const [major = 0, minor = 0] = Version.split('.').map(Number)
  if (isOld(consul)) {
    yield find('solve', `Consul ${Version} is too old: upgrade it to a release from 1.8 to 1.22 first`)
    yield find('different', `Not inspected, because Consul ${Version} is older than 1.8`, [
      'auth methods',
      'settings that were renamed since',
    ])
  } else if (major > 1 || minor > 22) {
    yield find('different', `Consul ${Version} is newer than the releases that this one knows, 1.8 to 1.22`)
  }
  const missing = authMethods.filter((name) => !survey.content.has('auth method', name))
  if (missing.length > 0) {
    const text =
      `Consul ${Version} only saves the first auth method, and tokens of the others would stop working. ` +
      'Upgrade it to 1.8.10, 1.9.5 or later, or create these again after the switch'
    yield find('solve', text, missing)
  }
}

function* aboutSettings({ consul, members }: Facts): Iterable<Finding> {
  const { LeaveOnTerm, AutoConfig } = (consul.DebugConfig ?? {}) as {
    readonly LeaveOnTerm?: boolean
    readonly AutoConfig?: { readonly Enabled?: boolean }
  }
  if (LeaveOnTerm) {
    const text =
      'Because of leave_on_terminate, Consul servers leave when they are stopped, and the last one keeps accepting writes. Stop them with SIGKILL'
    yield find('solve', text)
  }
  const wildcards = ipv4Wildcards(consul)
  if (wildcards.length > 0) {
    const text =
      'Consul also serves IPv6 clients on 0.0.0.0, and Proconsul does not. If you have such clients, use "::" in client_addr or addresses'
    yield find('different', text, wildcards)
  }
  const segments = members.flatMap(({ Tags }) => Tags['segment'] || [])
  if (segments.length > 0)
    yield find('lost', 'network segments, so all agents must reach each other', [...new Set(segments)])
  if (AutoConfig?.Enabled) yield find('lost', 'auto_config, so each agent needs a configuration of its own')
}

function ipv4Wildcards({ DebugConfig = {} }: AgentSelf): readonly string[] {
  return ['HTTPAddrs', 'HTTPSAddrs', 'DNSAddrs', 'GRPCAddrs', 'GRPCTLSAddrs']
    .flatMap((name) => (DebugConfig[name] ?? []) as readonly string[])
    .filter((address) => address.includes('//0.0.0.0:'))
}

function* aboutRecords({ survey, omissions }: Facts): Iterable<Finding> {
  const unsupported = omissions.filter(({ data }) => data !== undefined)
  for (const [type, all] of Map.groupBy(unsupported, (each) => each.type)) {
    yield find(
      'lost',
      type,
      all.flatMap(({ name }) => name || []),
    )
  }
  yield* aboutPeers(omissions)
  yield* survey.findings()
}

type Setting = string | boolean | undefined

/** Settings that must be the same on both sides, because applications and tokens depend on them. */
const common: readonly (readonly [setting: string, read: (self: AgentSelf) => Setting])[] = [
  ['datacenter', ({ Config }) => Config.Datacenter],
  ['domain', ({ DebugConfig }) => DebugConfig?.['DNSDomain'] as Setting],
  ['acl.enabled', (self) => aclOf(self).ACLsEnabled],
  ['acl.default_policy', (self) => aclOf(self).ACLsEnabled && aclOf(self).ACLDefaultPolicy],
  [
    'acl.enable_key_list_policy',
    (self) => (aclOf(self).ACLsEnabled ? aclOf(self).ACLEnableKeyListPolicy : undefined),
  ],
]

function aclOf({ DebugConfig = {} }: AgentSelf): Readonly<Record<string, Setting>> {
  const { ACLResolverSettings: newer } = DebugConfig as {
    readonly ACLResolverSettings?: Readonly<Record<string, Setting>>
  }
  return { ...(DebugConfig as Readonly<Record<string, Setting>>), ...newer }
}

const statedIntentionPolicy = ({ DebugConfig }: AgentSelf): Setting =>
  DebugConfig?.['DefaultIntentionPolicy'] as Setting

function intentionPolicyOf(self: AgentSelf): Setting {
  const { ACLsEnabled, ACLDefaultPolicy } = aclOf(self)
  return statedIntentionPolicy(self) || (ACLsEnabled ? ACLDefaultPolicy : 'allow')
}

function* aboutOurs({ consul, ours }: Facts): Iterable<Finding> {
  if (!ours) return
  // If neither side sets it, it follows from the ACL settings.
  const isStated = [consul, ours].some(statedIntentionPolicy)
  const ofIntentions = isStated ? [['default_intention_policy', intentionPolicyOf] as const] : []
  for (const [setting, read] of [...common, ...ofIntentions]) {
    const [theirs, here] = [read(consul), read(ours)]
    if (theirs === undefined || theirs === here) continue
    yield find('solve', `${setting} is ${theirs} in Consul and ${here} in the new cluster: make them equal`)
  }
}
