/** Gossip settings: timing, allowed networks and encryption keys. */
import { formatDurationMs } from '../base/duration.ts'
import { keyFault } from '../domain/gossip-key.ts'
import type { Secret } from '../base/secret.ts'
import { lanTiming, wanTiming } from '../gossip/core/timing.ts'
import { negated, networks, secret } from './converters.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Field } from './setting.ts'

/** The fields of `gossip_lan` and `gossip_wan`, by their names in the timing of a pool. */
const timings = {
  gossipIntervalMs: {
    name: 'gossip_interval',
    kind: 'duration',
    help: 'Time between gossip messages',
    example: { lan: '"100ms"', wan: '"1s"' },
  },
  gossipNodes: {
    name: 'gossip_nodes',
    kind: 'number',
    help: 'Number of random members that receive each gossip message',
    example: { lan: '4', wan: '4' },
  },
  probeIntervalMs: {
    name: 'probe_interval',
    kind: 'duration',
    help: 'Time between health probes of members',
    example: { lan: '"2s"', wan: '"10s"' },
  },
  probeTimeoutMs: {
    name: 'probe_timeout',
    kind: 'duration',
    help: 'How long to wait for a response before other members probe too',
    example: { lan: '"1s"', wan: '"5s"' },
  },
  retransmitMult: {
    name: 'retransmit_mult',
    kind: 'number',
    help: 'How many times each update is retransmitted, multiplied by the logarithm of the cluster size',
    example: { lan: '5', wan: '5' },
  },
  suspicionMult: {
    name: 'suspicion_mult',
    kind: 'number',
    help: 'How long a silent member is suspected before it is marked as failed, in probe intervals; longer in large clusters',
    example: { lan: '6', wan: '8' },
  },
} as const

/** The timing values that the user has set. The pool provides the defaults. */
export type GossipTiming = { readonly [Name in keyof typeof timings | 'reconnectTimeoutMs']?: number }

const hours = (ms: number): string => `${ms / 3_600_000}h`

export const gossipSettings = {
  /** In base64. */
  encryptKey: setting('encrypt', {
    kind: 'text',
    flag: 'encrypt',
    value: 'KEY',
    help: 'Gossip encryption key, made with proconsul keygen; ignored if a keyring exists on disk',
    example: '"pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="',
    reloads: true,
    convert: encryptKey,
  }),
  encryptVerifyIncoming: setting('encrypt_verify_incoming', {
    kind: 'boolean',
    default: true,
    help: 'Reject gossip that is not encrypted',
  }),
  encryptVerifyOutgoing: setting('encrypt_verify_outgoing', {
    kind: 'boolean',
    default: true,
    help: 'Encrypt outgoing gossip',
  }),
  keepKeyring: setting('disable_keyring_file', {
    kind: 'boolean',
    flag: 'disable-keyring-file',
    help: 'Keep gossip keys in memory only',
    convert: negated,
  }),
  /** Empty: any network. */
  lanNetworks: setting('serf_lan_allowed_cidrs', {
    kind: 'list',
    flag: 'serf-lan-allowed-cidrs',
    value: 'NETWORK',
    help: 'Accept gossip only from this network, such as 10.0.0.0/8; can be repeated',
    example: '["10.0.0.0/8"]',
    convert: networks,
    debug: 'SerfAllowedCIDRsLAN',
  }),
  wanNetworks: setting('serf_wan_allowed_cidrs', {
    kind: 'list',
    flag: 'serf-wan-allowed-cidrs',
    value: 'NETWORK',
    help: 'Accept gossip from other datacenters only from this network; can be repeated',
    example: '["10.0.0.0/8", "10.1.0.0/16"]',
    convert: networks,
    debug: 'SerfAllowedCIDRsWAN',
  }),
  lanTiming: timingOf(
    'lan',
    setting('reconnect_timeout', {
      kind: 'duration',
      defaultMeans: hours(lanTiming.reconnectTimeoutMs),
      help: 'How long to try to reach a failed member before removing it',
      example: '"24h"',
      convert: positive,
    }),
  ),
  wanTiming: timingOf(
    'wan',
    setting('reconnect_timeout_wan', {
      kind: 'duration',
      defaultMeans: hours(wanTiming.reconnectTimeoutMs),
      help: 'As reconnect_timeout, between datacenters',
      example: '"24h"',
      convert: positive,
    }),
  ),
  ownReconnectTimeoutMs: setting('advertise_reconnect_timeout', {
    kind: 'duration',
    defaultMeans: 'their own reconnect_timeout',
    help: 'How long other members keep this agent after it fails',
    example: '"1h"',
    convert: positive,
  }),
}

/** Whether this node reports its network coordinate to the servers. */
export const coordinates = setting('disable_coordinates', {
  kind: 'boolean',
  help: 'Do not report network coordinates, which rtt and ?near need',
  convert: negated,
  debug: (isOn) => ({ DisableCoordinates: !isOn }),
})

function timingOf(pool: 'lan' | 'wan', reconnectTimeoutMs: Field<number | undefined>): Field<GossipTiming> {
  const fields = Object.entries(timings).map(([field, { name, kind, help, example }]) => {
    const standard = (pool === 'lan' ? lanTiming : wanTiming)[field as keyof typeof timings]
    const declared = setting(`gossip_${pool}.${name}`, {
      kind,
      defaultMeans: kind === 'duration' ? formatDurationMs(standard) : String(standard),
      help: pool === 'lan' ? help : `As gossip_lan.${name}, between datacenters`,
      example: example[pool],
      convert: positive,
    })
    return [field, declared] as const
  })
  return rule({ ...Object.fromEntries(fields), reconnectTimeoutMs }, (values) =>
    Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)),
  )
}

function positive(value: number | undefined, { problems }: Resolver, key: string): number | undefined {
  if (value !== undefined && value <= 0) problems.push(`${key} must be more than 0`)
  return value
}

/** Error messages must not contain the key. */
function encryptKey(key: string | undefined, { problems }: Resolver): Secret | undefined {
  const fault = key === undefined ? undefined : keyFault(key)
  if (fault !== undefined)
    problems.push(`encrypt has invalid key: ${fault}; 'proconsul keygen' generates a valid one`)
  return secret(key)
}
