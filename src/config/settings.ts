/** Every setting that this agent supports, under its name in configuration files. */
import { aclSettings, olderAclNames } from './acl.ts'
import { auditSettings } from './audit.ts'
import { checkSettings } from './checks.ts'
import { consulAgentSettings } from './consul-agents.ts'
import type { Flag } from './flags.ts'
import { httpSettings } from './http.ts'
import { limitSettings } from './limits.ts'
import { logSettings } from './log.ts'
import { olderTlsNames, tlsSettings } from './tls.ts'

export interface Setting extends Flag {
  /** Without dashes. A setting without a flag can be set only in files. */
  readonly flag?: string
  /** Takes effect when the configuration is reloaded. See `reloads`. */
  readonly reloads?: true
  /** Validated, but without effect in this version: the agent logs a warning. */
  readonly idle?: true
}

export const settings = {
  server: {
    flag: 'server',
    kind: 'boolean',
    help: 'Run as a server, which votes and stores the state of the cluster',
  },
  bootstrap_expect: {
    flag: 'bootstrap-expect',
    kind: 'number',
    value: 'COUNT',
    help: 'Form a new cluster once this many servers have joined',
  },
  bootstrap: {
    flag: 'bootstrap',
    kind: 'boolean',
    help: 'Form a new cluster with this agent as its first server',
  },
  data_dir: { flag: 'data-dir', kind: 'text', value: 'FOLDER', help: 'Folder for the state of this agent' },
  datacenter: {
    flag: 'datacenter',
    kind: 'text',
    value: 'NAME',
    help: 'Datacenter of this agent (default dc1)',
  },
  'ui_config.enabled': { flag: 'ui', kind: 'boolean', help: 'Serve the web page under /ui/' },

  node_name: {
    flag: 'node',
    kind: 'text',
    value: 'NAME',
    help: 'Node name, unique in the cluster (default: the host name)',
  },
  node_id: {
    flag: 'node-id',
    kind: 'text',
    value: 'UUID',
    help: 'Node ID (default: a random one, saved in the data directory)',
  },
  node_meta: {
    flag: 'node-meta',
    kind: 'pairs',
    value: 'KEY:VALUE',
    help: 'Metadata of this node; repeat for more',
    reloads: true,
  },

  bind_addr: {
    flag: 'bind',
    kind: 'text',
    value: 'IP',
    help: 'Address to listen on for other agents (default 0.0.0.0, all addresses)',
  },
  advertise_addr: {
    flag: 'advertise',
    kind: 'text',
    value: 'IP',
    help: 'Address at which other agents reach this one (default: the address it listens on)',
  },
  advertise_addr_wan: {
    flag: 'advertise-wan',
    kind: 'text',
    value: 'IP',
    help: 'Address at which agents in other datacenters reach this one (default: same as -advertise)',
  },
  serf_lan: {
    flag: 'serf-lan-bind',
    kind: 'text',
    value: 'IP',
    help: 'Address to listen on for gossip (default: same as -bind)',
  },
  serf_wan: {
    flag: 'serf-wan-bind',
    kind: 'text',
    value: 'IP',
    help: 'Address to listen on for gossip between datacenters (default: same as -bind)',
  },
  translate_wan_addrs: {
    kind: 'boolean',
    help: 'Return the addresses tagged `wan` for nodes and services in other datacenters',
  },
  primary_datacenter: {
    kind: 'text',
    help: 'Datacenter that stores the policies, roles and global tokens of all datacenters (default: datacenter)',
  },
  advertise_addr_ipv4: { kind: 'text', help: 'Additional IPv4 address of this node, published as lan_ipv4' },
  advertise_addr_ipv6: { kind: 'text', help: 'Additional IPv6 address of this node, published as lan_ipv6' },
  tagged_addresses: { kind: 'pairs', help: 'Additional addresses of this node, by tag' },
  client_addr: {
    flag: 'client',
    kind: 'text',
    value: 'IPS',
    help: 'Addresses to serve HTTP and DNS on, separated by spaces (default 127.0.0.1)',
  },
  'addresses.http': { kind: 'text', help: 'Addresses to serve HTTP on (default: client_addr)' },
  'ports.http': {
    flag: 'http-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port of the HTTP API; -1 disables it (default 8500)',
  },
  'addresses.https': { kind: 'text', help: 'Addresses to serve HTTPS on (default: client_addr)' },
  'ports.https': {
    flag: 'https-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port of the HTTPS API, usually 8501; -1 disables it (default -1)',
  },
  'addresses.dns': { kind: 'text', help: 'Addresses to serve DNS on (default: client_addr)' },
  'ports.dns': {
    flag: 'dns-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port for DNS, TCP and UDP; -1 disables it (default 8600)',
  },
  'ports.server': {
    flag: 'server-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port on which servers accept requests from agents (default 8300)',
  },
  'ports.serf_lan': {
    flag: 'serf-lan-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port for gossip, TCP and UDP (default 8301)',
  },
  'ports.serf_wan': {
    flag: 'serf-wan-port',
    kind: 'number',
    value: 'PORT',
    help: 'Port for gossip between datacenters, TCP and UDP; -1 disables it (default 8302)',
  },

  start_join: {
    flag: 'join',
    kind: 'list',
    value: 'ADDRESS',
    help: 'Older name of -retry-join, with the same effect',
  },
  retry_join: {
    flag: 'retry-join',
    kind: 'list',
    value: 'ADDRESS',
    help: 'Agent to join, or a search in a cloud; retried until it succeeds; repeat for more',
  },
  retry_interval: {
    flag: 'retry-interval',
    kind: 'duration',
    value: 'TIME',
    help: 'Time between attempts to join (default 30s)',
  },
  retry_max: {
    flag: 'retry-max',
    kind: 'number',
    value: 'COUNT',
    help: 'Attempts to join before the agent exits (default 0: no limit)',
  },
  start_join_wan: {
    flag: 'join-wan',
    kind: 'list',
    value: 'ADDRESS',
    help: 'Older name of -retry-join-wan, with the same effect',
  },
  retry_join_wan: {
    flag: 'retry-join-wan',
    kind: 'list',
    value: 'ADDRESS',
    help: 'Server in another datacenter to join; retried until it succeeds; repeat for more',
  },
  retry_interval_wan: {
    flag: 'retry-interval-wan',
    kind: 'duration',
    value: 'TIME',
    help: 'Time between attempts to join other datacenters (default 30s)',
  },
  retry_max_wan: {
    flag: 'retry-max-wan',
    kind: 'number',
    value: 'COUNT',
    help: 'Attempts to join other datacenters before the agent exits (default 0: no limit)',
  },
  rejoin_after_leave: {
    flag: 'rejoin',
    kind: 'boolean',
    help: 'Rejoin the last known members on start, even after leaving the cluster',
  },
  leave_on_terminate: {
    kind: 'boolean',
    help: 'Leave the cluster on SIGTERM (default: true for clients, false for servers)',
  },
  skip_leave_on_interrupt: {
    kind: 'boolean',
    help: 'Stop without leaving the cluster on SIGINT (default: true for servers, false for clients)',
  },

  encrypt: {
    flag: 'encrypt',
    kind: 'text',
    value: 'KEY',
    reloads: true,
    help: 'Gossip encryption key, made with proconsul keygen; ignored if a keyring exists on disk',
  },
  encrypt_verify_incoming: { kind: 'boolean', help: 'Reject gossip that is not encrypted (default true)' },
  encrypt_verify_outgoing: { kind: 'boolean', help: 'Encrypt outgoing gossip (default true)' },
  disable_keyring_file: {
    flag: 'disable-keyring-file',
    kind: 'boolean',
    help: 'Keep gossip keys in memory only',
  },
  serf_lan_allowed_cidrs: {
    flag: 'serf-lan-allowed-cidrs',
    kind: 'list',
    value: 'NETWORK',
    help: 'Accept gossip only from this network, such as 10.0.0.0/8; repeat for more',
  },
  serf_wan_allowed_cidrs: {
    flag: 'serf-wan-allowed-cidrs',
    kind: 'list',
    value: 'NETWORK',
    help: 'Accept gossip from other datacenters only from this network; repeat for more',
  },
  'gossip_lan.gossip_interval': {
    kind: 'duration',
    help: 'Time between gossip messages (default 200ms)',
  },
  'gossip_lan.gossip_nodes': {
    kind: 'number',
    help: 'Number of random members that receive each gossip message (default 3)',
  },
  'gossip_lan.probe_interval': {
    kind: 'duration',
    help: 'Time between health probes of members (default 1s)',
  },
  'gossip_lan.probe_timeout': {
    kind: 'duration',
    help: 'How long to wait for a response before other members probe too (default 500ms)',
  },
  'gossip_lan.retransmit_mult': {
    kind: 'number',
    help: 'How many times each update is retransmitted, multiplied by the logarithm of the cluster size (default 4)',
  },
  'gossip_lan.suspicion_mult': {
    kind: 'number',
    help: 'How long a silent member is suspected before it is marked as failed, in probe intervals; longer in large clusters (default 4)',
  },
  'gossip_wan.gossip_interval': {
    kind: 'duration',
    help: 'As gossip_lan.gossip_interval, between datacenters (default 500ms)',
  },
  'gossip_wan.gossip_nodes': {
    kind: 'number',
    help: 'As gossip_lan.gossip_nodes, between datacenters (default 3)',
  },
  'gossip_wan.probe_interval': {
    kind: 'duration',
    help: 'As gossip_lan.probe_interval, between datacenters (default 5s)',
  },
  'gossip_wan.probe_timeout': {
    kind: 'duration',
    help: 'As gossip_lan.probe_timeout, between datacenters (default 3s)',
  },
  'gossip_wan.retransmit_mult': {
    kind: 'number',
    help: 'As gossip_lan.retransmit_mult, between datacenters (default 4)',
  },
  'gossip_wan.suspicion_mult': {
    kind: 'number',
    help: 'As gossip_lan.suspicion_mult, between datacenters (default 6)',
  },
  reconnect_timeout: {
    kind: 'duration',
    help: 'How long to try to reach a failed member before removing it (default 72h)',
  },
  reconnect_timeout_wan: {
    kind: 'duration',
    help: 'As reconnect_timeout, between datacenters (default 72h)',
  },
  advertise_reconnect_timeout: {
    kind: 'duration',
    help: 'How long other members keep this agent after it fails (default: their own reconnect_timeout)',
  },
  disable_coordinates: {
    kind: 'boolean',
    help: 'Do not report network coordinates, which rtt and ?near need',
  },

  domain: {
    flag: 'domain',
    kind: 'text',
    value: 'DOMAIN',
    help: 'Domain of all names (default consul)',
  },
  alt_domain: {
    flag: 'alt-domain',
    kind: 'text',
    value: 'DOMAIN',
    help: 'A second domain for the same names',
  },
  recursors: {
    flag: 'recursor',
    kind: 'list',
    value: 'ADDRESS',
    help: 'Name server for names outside the domain; repeat for more',
    reloads: true,
  },
  'dns_config.node_ttl': {
    kind: 'duration',
    help: 'TTL of answers about nodes (default 0s)',
  },
  'dns_config.service_ttl': {
    kind: 'pairs',
    help: 'TTL of answers about services, by name: web, web* or * (default 0s)',
  },
  'dns_config.soa.refresh': {
    kind: 'number',
    help: 'Refresh time in the SOA record, in seconds (default 3600)',
  },
  'dns_config.soa.retry': {
    kind: 'number',
    help: 'Retry time in the SOA record, in seconds (default 600)',
  },
  'dns_config.soa.expire': {
    kind: 'number',
    help: 'Expiry time in the SOA record, in seconds (default 86400)',
  },
  'dns_config.soa.min_ttl': {
    kind: 'number',
    help: 'How long resolvers may cache that a name does not exist, in seconds (default 0)',
  },
  'dns_config.only_passing': {
    kind: 'boolean',
    help: 'Return only instances whose checks pass, none with a warning',
  },
  'dns_config.a_record_limit': {
    kind: 'number',
    help: 'Maximum number of addresses in an answer (default 0: no limit)',
  },
  'dns_config.udp_answer_limit': {
    kind: 'number',
    help: 'Maximum number of records over UDP for clients without EDNS, up to 8 (default 3)',
  },
  'dns_config.enable_truncate': {
    kind: 'boolean',
    help: 'Set the truncated flag on incomplete answers, so that resolvers retry over TCP',
  },
  'dns_config.disable_compression': { kind: 'boolean', help: 'Do not compress names in answers' },
  'dns_config.enable_additional_node_meta_txt': {
    kind: 'boolean',
    help: 'Add the metadata of nodes to answers as TXT records (default true)',
  },
  'dns_config.allow_stale': {
    kind: 'boolean',
    help: 'Answer from any server, not only from the leader (default true)',
  },
  'dns_config.max_stale': {
    kind: 'duration',
    help: 'Maximum age of an answer when no server is reachable (default 87600h)',
  },
  'dns_config.recursor_strategy': {
    kind: 'text',
    help: 'Order in which recursors are tried: sequential or random (default sequential)',
  },
  'dns_config.recursor_timeout': {
    kind: 'duration',
    help: 'Timeout of a query to a recursor (default 2s)',
  },

  service: { kind: 'blocks', help: 'A service on this host, with its checks', reloads: true },
  services: { kind: 'blocks', help: 'Several services', reloads: true },
  check: { kind: 'blocks', help: 'A check of this host or of one of its services', reloads: true },
  checks: { kind: 'blocks', help: 'Several checks', reloads: true },
  ...checkSettings,
  watches: { kind: 'blocks', help: 'Handlers to run when watched data changes', reloads: true },
  disable_remote_exec: {
    kind: 'boolean',
    help: 'Refuse commands sent with proconsul exec (default true)',
  },
  auto_reload_config: {
    flag: 'auto-reload-config',
    kind: 'boolean',
    help: 'Reload the configuration when one of its files changes',
  },
  session_ttl_min: { kind: 'duration', help: 'Minimum TTL of a session (default 10s)' },

  ...httpSettings,
  ...tlsSettings,
  ...consulAgentSettings,
  ...logSettings,
  pid_file: { flag: 'pid-file', kind: 'text', value: 'FILE', help: 'File to write the process ID to' },
  format_level: {
    flag: 'format-level',
    kind: 'number',
    value: 'LEVEL',
    help: 'Format of the Raft log and of snapshots; a lower one allows going back to an older release (default: the newest)',
    reloads: true,
  },
  'performance.raft_multiplier': {
    flag: 'raft-multiplier',
    kind: 'number',
    value: 'FACTOR',
    help: 'Multiplies the Raft election timeouts, 1 to 10 (default 1)',
  },
  'autopilot.cleanup_dead_servers': {
    kind: 'boolean',
    help: 'Remove failed servers while the rest keeps a majority (default true)',
  },
  'autopilot.last_contact_threshold': {
    kind: 'duration',
    help: 'A server is unhealthy after this time without contact with the leader (default 200ms, multiplied by raft_multiplier)',
  },
  'autopilot.max_trailing_logs': {
    kind: 'number',
    help: 'A server is unhealthy if it is more log entries behind than this (default 250)',
  },
  'autopilot.min_quorum': {
    kind: 'number',
    help: 'Never remove failed servers if fewer voters than this would remain (default 0)',
  },
  'autopilot.server_stabilization_time': {
    kind: 'duration',
    help: 'How long a new server must be healthy before it gets a vote (default 10s)',
  },
  'telemetry.metrics_prefix': {
    kind: 'text',
    help: 'Prefix of all metric names (default consul)',
  },
  'telemetry.disable_hostname': { kind: 'boolean', help: 'Leave the host name out of the names of gauges' },
  'telemetry.prometheus_retention_time': {
    kind: 'duration',
    help: 'Above 0s, /v1/agent/metrics also supports the Prometheus format (default 0s)',
  },
  'telemetry.prefix_filter': {
    kind: 'list',
    help: 'Metrics to report or to leave out, by prefix: +consul.raft, -consul.api',
    reloads: true,
  },
  'telemetry.filter_default': {
    kind: 'boolean',
    help: 'Report metrics that match no prefix filter (default true)',
    reloads: true,
  },
  'telemetry.statsd_address': { kind: 'text', help: 'Send metrics to this statsd daemon, HOST:PORT' },
  'telemetry.statsite_address': {
    kind: 'text',
    help: 'Send metrics to this statsite daemon over TCP, HOST:PORT',
  },
  'telemetry.dogstatsd_addr': { kind: 'text', help: 'Send metrics to this DogStatsD daemon, HOST:PORT' },
  'telemetry.dogstatsd_tags': {
    kind: 'list',
    help: 'Tags for every metric sent to DogStatsD, such as env:test',
  },
  'performance.rpc_hold_timeout': {
    kind: 'duration',
    help: 'How long a request waits for a leader before it fails (default 7s)',
  },
  ...limitSettings,
  ...auditSettings,
  ...aclSettings,
} as const satisfies Readonly<Record<string, Setting>>

export type SettingKey = keyof typeof settings

/** Whether a setting takes effect when the configuration is reloaded. All others need a restart. */
export function reloads(key: string): boolean {
  return (
    key.startsWith('dns_config.') || (settings as Readonly<Record<string, Setting>>)[key]?.reloads === true
  )
}

/** Deprecated names and their replacements. */
export const olderNames: Readonly<Record<string, string>> = {
  http_api_response_headers: 'http_config.response_headers',
  ui: 'ui_config.enabled',
  ui_content_path: 'ui_config.content_path',
  ui_dir: 'ui_config.dir',
  ...olderAclNames,
  ...olderTlsNames,
}
