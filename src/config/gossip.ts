/** Gossip settings: timing, allowed networks and encryption keys. */
import { keyFault } from '../base/rules/gossip-key.ts'
import { Secret } from '../base/secret.ts'
import { isNetwork } from './addresses.ts'
import type { Choices } from './choices.ts'

/** The configured timing of a pool. The pool has defaults for the rest. */
export type GossipTiming = { readonly [Name in (typeof timings)[keyof typeof timings]]?: number } & {
  readonly reconnectTimeoutMs?: number
}

export interface GossipConfig {
  readonly lanTiming: GossipTiming
  readonly wanTiming: GossipTiming
  /** Such as `10.0.0.0/8`. Empty: any network. */
  readonly lanNetworks: readonly string[]
  readonly wanNetworks: readonly string[]
  /** In base64. Used only if there is no keyring on disk. */
  readonly encryptKey: Secret | undefined
  readonly encryptVerifyIncoming: boolean
  readonly encryptVerifyOutgoing: boolean
  /** Whether keys are saved to disk. */
  readonly keepKeyring: boolean
  /** Tells other members how long to keep this agent after a failure, instead of their own reconnect timeout. */
  readonly ownReconnectTimeoutMs: number | undefined
}

const timings = {
  gossip_interval: 'gossipIntervalMs',
  gossip_nodes: 'gossipNodes',
  probe_interval: 'probeIntervalMs',
  probe_timeout: 'probeTimeoutMs',
  retransmit_mult: 'retransmitMult',
  suspicion_mult: 'suspicionMult',
} as const

export function settleGossip(choices: Choices): GossipConfig {
  return {
    lanTiming: {
      ...settleTiming(choices, 'gossip_lan'),
      ...settleReconnecting(choices, 'reconnect_timeout'),
    },
    wanTiming: {
      ...settleTiming(choices, 'gossip_wan'),
      ...settleReconnecting(choices, 'reconnect_timeout_wan'),
    },
    lanNetworks: settleNetworks(choices, 'serf_lan_allowed_cidrs'),
    wanNetworks: settleNetworks(choices, 'serf_wan_allowed_cidrs'),
    encryptKey: settleKey(choices),
    encryptVerifyIncoming: choices.get('encrypt_verify_incoming') ?? true,
    encryptVerifyOutgoing: choices.get('encrypt_verify_outgoing') ?? true,
    keepKeyring: !(choices.get('disable_keyring_file') ?? false),
    ownReconnectTimeoutMs: positive(choices, 'advertise_reconnect_timeout'),
  }
}

function settleTiming(choices: Choices, pool: 'gossip_lan' | 'gossip_wan'): GossipTiming {
  const chosen = Object.entries(timings).flatMap(([name, ours]) => {
    const key = `${pool}.${name as keyof typeof timings}` as const
    const value = choices.get(key)
    if (value === undefined) return []
    if (value <= 0) choices.problems.push(`${key} must be more than 0`)
    return [[ours, value]]
  })
  return Object.fromEntries(chosen)
}

function settleReconnecting(
  choices: Choices,
  key: 'reconnect_timeout' | 'reconnect_timeout_wan',
): Pick<GossipTiming, 'reconnectTimeoutMs'> {
  const reconnectTimeoutMs = positive(choices, key)
  return reconnectTimeoutMs === undefined ? {} : { reconnectTimeoutMs }
}

function positive(
  choices: Choices,
  key: 'reconnect_timeout' | 'reconnect_timeout_wan' | 'advertise_reconnect_timeout',
): number | undefined {
  const value = choices.get(key)
  if (value !== undefined && value <= 0) choices.problems.push(`${key} must be more than 0`)
  return value
}

function settleNetworks(
  choices: Choices,
  key: 'serf_lan_allowed_cidrs' | 'serf_wan_allowed_cidrs',
): readonly string[] {
  const networks = choices.get(key) ?? []
  for (const network of networks) {
    if (!isNetwork(network)) choices.problems.push(`${key}: invalid CIDR address: ${network}`)
  }
  return networks
}

/** Error messages must not contain the key. */
function settleKey(choices: Choices): Secret | undefined {
  const key = choices.get('encrypt') || undefined
  const fault = key === undefined ? undefined : keyFault(key)
  if (fault !== undefined)
    choices.problems.push(`encrypt has invalid key: ${fault}; 'proconsul keygen' generates a valid one`)
  return key === undefined ? undefined : new Secret(key)
}
