/** How much a single client may request from this agent. */
import { notNegative, whole } from './bounds.ts'
import type { Choices } from './choices.ts'
import type { Setting } from './settings.ts'

/** `Infinity` means no limit. */
export interface Limits {
  readonly kvValueBytesMax: number
  /** Of a whole transaction, as it is sent. */
  readonly transactionBytesMax: number
  /** How many versions of keys the leader lets the cluster keep. */
  readonly versions: { readonly perKey: number; readonly bytes: number }
  /** The quota of the state. Undefined: it follows the memory and the disk. */
  readonly stateBytesMax: number | undefined
  readonly httpConnectionsPerClient: number
  readonly httpsHandshakeMs: number
  readonly rpcConnectionsPerClient: number
  readonly rpcHandshakeMs: number
  readonly rpcClientMs: number
  /** Whether client agents of Consul can use the RPC port. */
  readonly consulAgents: boolean
  /** Requests that this agent sends to servers: the rate per second, and the burst. */
  readonly rpcRate: number
  readonly rpcBurst: number
  /** Requests per second that a server accepts from all clients together. `permissive` only logs the excess. */
  readonly requests: {
    readonly mode: 'disabled' | 'permissive' | 'enforcing'
    readonly readRate: number
    readonly writeRate: number
  }
}

export const limitSettings = {
  'limits.kv_max_value_size': { kind: 'number', help: 'Largest value of a key, in bytes (default 524288)' },
  'limits.txn_max_req_len': { kind: 'number', help: 'Largest transaction, in bytes (default 524288)' },
  'limits.kv_versions': {
    kind: 'number',
    help: 'Maximum number of versions kept of each key; 0 for none (default 20)',
  },
  'limits.kv_versions_size': {
    kind: 'number',
    help: 'Memory for all versions of keys together, in bytes (default 8388608)',
  },
  'limits.state_max_size': {
    kind: 'number',
    help: 'Quota of the whole state, in bytes; -1 for none (default 0: follows the memory and the disk)',
    reloads: true,
  },
  'limits.http_max_conns_per_client': {
    kind: 'number',
    help: 'Maximum number of HTTP connections from one address; 0 for no limit (default 200)',
    reloads: true,
  },
  'limits.https_handshake_timeout': {
    kind: 'duration',
    help: 'Timeout of a TLS handshake with the HTTP API (default 5s)',
  },
  'limits.rpc_max_conns_per_client': {
    kind: 'number',
    help: 'Maximum number of RPC connections from one address to a server; 0 for no limit (default 100)',
  },
  'limits.rpc_handshake_timeout': {
    kind: 'duration',
    help: 'How long a new RPC connection may stay silent before the server closes it (default 5s)',
  },
  'limits.rpc_client_timeout': {
    kind: 'duration',
    help: 'Timeout of a request to a server, not counting the wait time of blocking queries (default 60s)',
  },
  'limits.rpc_rate': {
    kind: 'rate',
    help: 'Maximum number of requests per second from this agent to servers; -1 for no limit (default -1)',
    reloads: true,
  },
  'limits.rpc_max_burst': {
    kind: 'number',
    help: 'Maximum burst of requests from this agent to servers (default 1000)',
    reloads: true,
  },
  'limits.request_limits.mode': {
    kind: 'text',
    help: 'How a server applies its rate limits: disabled, permissive (only logs) or enforcing (default disabled)',
    reloads: true,
  },
  'limits.request_limits.read_rate': {
    kind: 'rate',
    help: 'Maximum number of reads per second on a server; -1 for no limit (default -1)',
    reloads: true,
  },
  'limits.request_limits.write_rate': {
    kind: 'rate',
    help: 'Maximum number of writes per second on a server; -1 for no limit (default -1)',
    reloads: true,
  },
} as const satisfies Readonly<Record<string, Setting>>

const size = { usual: 524_288, least: 1, most: 4 * 1_048_576 }
const versionsSize = { usual: 8 * 1_048_576, least: 0, most: 1024 * 1_048_576 }
const unlimited = (value: number): number => (value < 0 ? Infinity : value)
/** A limit of 0 would lock the operator out. */
const connections = (value: number): number => (value <= 0 ? Infinity : value)

export function settleLimits(choices: Choices): Limits {
  const kvValueBytesMax = whole(choices, 'limits.kv_max_value_size', size)
  return {
    kvValueBytesMax,
    transactionBytesMax: whole(choices, 'limits.txn_max_req_len', {
      ...size,
      usual: Math.max(size.usual, kvValueBytesMax),
    }),
    versions: {
      perKey: whole(choices, 'limits.kv_versions', { usual: 20, least: 0, most: 1_000 }),
      bytes: whole(choices, 'limits.kv_versions_size', versionsSize),
    },
    stateBytesMax: settleQuota(choices),
    httpConnectionsPerClient: connections(choices.get('limits.http_max_conns_per_client') ?? 200),
    httpsHandshakeMs: notNegative(choices, 'limits.https_handshake_timeout', 5_000),
    rpcConnectionsPerClient: connections(choices.get('limits.rpc_max_conns_per_client') ?? 100),
    rpcHandshakeMs: choices.get('limits.rpc_handshake_timeout') ?? 5_000,
    consulAgents: choices.get('accept_consul_agents') ?? false,
    rpcClientMs: choices.get('limits.rpc_client_timeout') ?? 60_000,
    rpcRate: unlimited(choices.get('limits.rpc_rate') ?? -1),
    rpcBurst: choices.get('limits.rpc_max_burst') ?? 1_000,
    requests: {
      mode: settleMode(choices),
      readRate: unlimited(choices.get('limits.request_limits.read_rate') ?? -1),
      writeRate: unlimited(choices.get('limits.request_limits.write_rate') ?? -1),
    },
  }
}

/** A smaller number was probably meant as megabytes. */
const quotaBytesMin = 1_048_576

function settleQuota(choices: Choices): number | undefined {
  const bytes = choices.get('limits.state_max_size') ?? 0
  if (bytes > 0 && bytes < quotaBytesMin) {
    choices.problems.push(
      `limits.state_max_size cannot be ${bytes}. Must be at least ${quotaBytesMin} bytes, 0 for the default, or -1 for no quota`,
    )
  }
  return bytes === 0 ? undefined : unlimited(bytes)
}

const modes = ['disabled', 'permissive', 'enforcing'] as const

function settleMode(choices: Choices): Limits['requests']['mode'] {
  const text = choices.get('limits.request_limits.mode') || 'disabled'
  const mode = modes.find((known) => known === text)
  if (mode === undefined) {
    choices.problems.push(`limits.request_limits.mode: "${text}": expected ${modes.join(', ')}`)
  }
  return mode ?? 'disabled'
}
