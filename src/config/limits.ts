/** How much a single client may request from this agent. */
import { oneOf } from './converters.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'

const mebibyte = 1_048_576
const size = { default: 524_288, min: 1, max: 4 * mebibyte }

const unlimited = (value: number): number => (value < 0 ? Infinity : value)
/** A limit of 0 would lock the operator out. */
const connections = (value: number): number => (value <= 0 ? Infinity : value)

const kvValueBytesMax = setting('limits.kv_max_value_size', {
  kind: 'number',
  default: size.default,
  min: size.min,
  max: size.max,
  help: "Maximum size of a key's value, in bytes",
  example: '1048576',
  debug: 'KVMaxValueSize',
})

const httpConnectionsPerClient = setting('limits.http_max_conns_per_client', {
  kind: 'number',
  default: 200,
  help: 'Maximum number of HTTP connections from one address; 0 for no limit. Unless it is set, loopback gets up to 4,096',
  example: '1000',
  reloads: true,
  convert: connections,
  debug: 'HTTPMaxConnsPerClient',
})

/** `Infinity` means no limit. */
export const limitSettings = {
  kvValueBytesMax,
  /** The size of a whole transaction, as the client sends it. */
  transactionBytesMax: setting('limits.txn_max_req_len', {
    kind: 'number',
    default: (resolver: Resolver) => Math.max(size.default, resolver.get(kvValueBytesMax)),
    defaultMeans: `${kvValueBytesMax.key}, but at least ${size.default}`,
    min: size.min,
    max: size.max,
    help: 'Largest transaction, in bytes',
    example: '1048576',
    debug: 'TxnMaxReqLen',
  }),
  requestBodyBytesMax: setting('limits.http_max_request_body_size', {
    kind: 'number',
    default: size.max,
    help: 'Largest body of an HTTP request, in bytes, up to 4 MiB; keys, transactions and snapshots have their own limits',
    example: '524288',
    convert: bodyBytes,
  }),
  /** How many versions of keys the leader lets the cluster keep. */
  versions: {
    perKey: setting('limits.kv_versions', {
      kind: 'number',
      default: 20,
      min: 0,
      max: 1_000,
      help: 'Maximum number of versions retained per key; 0 for none',
      example: '100',
    }),
    bytes: setting('limits.kv_versions_size', {
      kind: 'number',
      default: 8 * mebibyte,
      min: 0,
      max: 1_024 * mebibyte,
      help: 'Memory for all versions of keys together, in bytes',
      example: '67108864',
    }),
  },
  /** Undefined: the quota is derived from the available memory and disk space. */
  stateBytesMax: setting('limits.state_max_size', {
    kind: 'number',
    default: 0,
    defaultMeans: 'derived from memory and disk size',
    help: 'Quota of the whole state, in bytes; -1 for none',
    example: '1073741824',
    reloads: true,
    convert: quota,
  }),
  httpConnectionsPerClient,
  /** A given limit also applies to local callers, even if it equals the default. */
  isHttpConnectionLimitGiven: rule(
    {},
    (_, resolver) => resolver.given(httpConnectionsPerClient) !== undefined,
    { reloads: true },
  ),
  httpsHandshakeMs: setting('limits.https_handshake_timeout', {
    kind: 'duration',
    default: '5s',
    min: 0,
    help: 'Timeout of a TLS handshake with the HTTP API',
    example: '"10s"',
    debug: 'HTTPSHandshakeTimeout',
  }),
  rpcConnectionsPerClient: setting('limits.rpc_max_conns_per_client', {
    kind: 'number',
    default: 100,
    help: 'Maximum number of RPC connections from one address to a server; 0 for no limit',
    example: '200',
    convert: connections,
    debug: 'RPCMaxConnsPerClient',
  }),
  rpcHandshakeMs: setting('limits.rpc_handshake_timeout', {
    kind: 'duration',
    default: '5s',
    help: 'How long a new RPC connection may stay idle before the server closes it',
    example: '"10s"',
  }),
  rpcClientMs: setting('limits.rpc_client_timeout', {
    kind: 'duration',
    default: '60s',
    help: 'Timeout of a request to a server, not counting the wait time of blocking queries',
    example: '"30s"',
    debug: 'RPCClientTimeout',
  }),
  rpcRate: setting('limits.rpc_rate', {
    kind: 'rate',
    default: -1,
    help: 'Maximum number of requests per second from this agent to servers; -1 for no limit',
    example: '100',
    reloads: true,
    convert: unlimited,
  }),
  rpcBurst: setting('limits.rpc_max_burst', {
    kind: 'number',
    default: 1000,
    help: 'Maximum burst of requests from this agent to servers',
    example: '200',
    reloads: true,
  }),
  /** The rate limits for all clients of a server combined. */
  requests: {
    mode: setting('limits.request_limits.mode', {
      kind: 'text',
      default: 'disabled',
      help: 'How a server applies its rate limits: disabled, permissive (only logs) or enforcing',
      example: '"permissive"',
      reloads: true,
      convert: oneOf(['disabled', 'permissive', 'enforcing']),
    }),
    readRate: setting('limits.request_limits.read_rate', {
      kind: 'rate',
      default: -1,
      help: 'Maximum number of reads per second on a server; -1 for no limit',
      example: '5000',
      reloads: true,
      convert: unlimited,
    }),
    writeRate: setting('limits.request_limits.write_rate', {
      kind: 'rate',
      default: -1,
      help: 'Maximum number of writes per second on a server; -1 for no limit',
      example: '500',
      reloads: true,
      convert: unlimited,
    }),
  },
  consulAgents: setting('accept_consul_agents', {
    kind: 'boolean',
    flag: 'accept-consul-agents',
    help: 'Let Consul client agents use this server; without certificates, only from hosts in the gossip pool',
    reloads: true,
  }),
}

export type Limits = Resolved<typeof limitSettings>

function quota(bytes: number, { problems }: Resolver, key: string): number | undefined {
  // The user probably meant a smaller number as megabytes.
  if (bytes > 0 && bytes < mebibyte)
    problems.push(
      `${key} cannot be ${bytes}. Must be at least ${mebibyte} bytes, 0 for the default, or -1 for no quota`,
    )
  return bytes === 0 ? undefined : unlimited(bytes)
}

/** Consul has no maximum, and its files must start. */
function bodyBytes(bytes: number, { warnings }: Resolver, key: string): number {
  if (bytes > 0 && bytes <= size.max) return bytes
  warnings.push(`${key} = ${bytes} counts as ${size.max}; use a size from 1 to ${size.max}`)
  return size.max
}
