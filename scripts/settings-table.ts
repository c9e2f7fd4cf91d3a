/** The settings of an agent, by section, as `docs/configuration.md` shows them. */
import { reloads, settings, type Setting, type SettingKey } from '../src/config/settings.ts'

type Settings = typeof settings
type BooleanKey = { [Key in SettingKey]: Settings[Key]['kind'] extends 'boolean' ? Key : never }[SettingKey]
/** What these sections take is described once, in `tls.defaults`. */
type RepeatedKey = Extract<SettingKey, `tls.${'internal_rpc' | 'https' | 'grpc'}.${string}`>
const isRepeated = (key: SettingKey): key is RepeatedKey => /^tls\.(internal_rpc|https|grpc)\./.test(key)

const token = '"a2f5c2f1-0b52-4c0e-9a51-0d6d4a4f7a10"'

/** In HCL. A setting that is true or false needs none: it is shown with the value that is not its default. */
const examples: Readonly<Record<Exclude<SettingKey, BooleanKey | RepeatedKey>, string>> = {
  bootstrap_expect: '3',
  data_dir: '"/var/lib/proconsul"',
  datacenter: '"eu-west"',
  node_name: '"web-1"',
  node_id: '"55a061af-9a6d-9747-2c0a-19e778904ade"',
  node_meta: '{ rack = "a1" }',
  bind_addr: '"10.0.0.4"',
  advertise_addr: '"10.0.0.4"',
  advertise_addr_wan: '"198.51.100.4"',
  serf_lan: '"10.0.0.4"',
  serf_wan: '"10.1.0.4"',
  primary_datacenter: '"eu-west"',
  advertise_addr_ipv4: '"10.0.0.4"',
  advertise_addr_ipv6: '"2001:db8::4"',
  tagged_addresses: '{ backup = "10.9.0.4" }',
  client_addr: '"127.0.0.1 10.0.0.4"',
  'addresses.http': '"unix:///run/proconsul.sock"',
  'ports.http': '8080',
  'addresses.https': '"10.0.0.4"',
  'ports.https': '8501',
  'addresses.dns': '"10.0.0.4"',
  'ports.dns': '53',
  'ports.server': '7300',
  'ports.serf_lan': '7301',
  'ports.serf_wan': '-1',
  start_join: '["10.0.0.5"]',
  retry_join: '["10.0.0.5", "10.0.0.6"]',
  retry_interval: '"10s"',
  retry_max: '20',
  start_join_wan: '["10.1.0.4"]',
  retry_join_wan: '["10.1.0.4", "10.1.0.5"]',
  retry_interval_wan: '"1m"',
  retry_max_wan: '20',
  encrypt: '"pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s="',
  serf_lan_allowed_cidrs: '["10.0.0.0/8"]',
  serf_wan_allowed_cidrs: '["10.0.0.0/8", "10.1.0.0/16"]',
  'gossip_lan.gossip_interval': '"100ms"',
  'gossip_lan.gossip_nodes': '4',
  'gossip_lan.probe_interval': '"2s"',
  'gossip_lan.probe_timeout': '"1s"',
  'gossip_lan.retransmit_mult': '5',
  'gossip_lan.suspicion_mult': '6',
  'gossip_wan.gossip_interval': '"1s"',
  'gossip_wan.gossip_nodes': '4',
  'gossip_wan.probe_interval': '"10s"',
  'gossip_wan.probe_timeout': '"5s"',
  'gossip_wan.retransmit_mult': '5',
  'gossip_wan.suspicion_mult': '8',
  reconnect_timeout: '"24h"',
  reconnect_timeout_wan: '"24h"',
  advertise_reconnect_timeout: '"1h"',
  domain: '"internal"',
  alt_domain: '"internal"',
  recursors: '["10.0.0.2"]',
  'dns_config.node_ttl': '"30s"',
  'dns_config.service_ttl': '{ web = "1s", "*" = "5s" }',
  'dns_config.soa.refresh': '1800',
  'dns_config.soa.retry': '300',
  'dns_config.soa.expire': '43200',
  'dns_config.soa.min_ttl': '5',
  'dns_config.a_record_limit': '8',
  'dns_config.udp_answer_limit': '8',
  'dns_config.max_stale': '"10m"',
  'dns_config.recursor_strategy': '"random"',
  'dns_config.recursor_timeout': '"1s"',
  service: '{ name = "web", port = 80 }',
  services: '[{ name = "web", port = 80 }, { name = "db", port = 5432 }]',
  check: '{ name = "ssh", tcp = "127.0.0.1:22", interval = "10s" }',
  checks: '[{ name = "ssh", tcp = "127.0.0.1:22", interval = "10s" }]',
  check_output_max_size: '1024',
  check_update_interval: '"1m"',
  audit: '{ enabled = true, sink = { main = { path = "/var/log/proconsul/audit.json" } } }',
  watches: '[{ type = "key", key = "port", args = ["/usr/local/bin/render"] }]',
  session_ttl_min: '"5s"',
  'http_config.response_headers': '{ "Access-Control-Allow-Origin" = "*" }',
  'http_config.block_endpoints': '["/v1/agent/leave"]',
  'http_config.allow_write_http_from': '["127.0.0.0/8"]',
  'http_config.max_header_bytes': '65536',
  'unix_sockets.user': '"proconsul"',
  'unix_sockets.group': '"www-data"',
  'unix_sockets.mode': '"0660"',
  'ui_config.dir': '"/srv/registry-page"',
  'ui_config.content_path': '"/registry/"',
  'ui_config.dashboard_url_templates':
    '{ service = "https://grafana.example.com/d/service?var-service={{Service.Name}}" }',
  'tls.defaults.ca_file': '"/etc/proconsul/consul-agent-ca.pem"',
  'tls.defaults.ca_path': '"/etc/proconsul/authorities"',
  'tls.defaults.cert_file': '"/etc/proconsul/dc1-server-consul-0.pem"',
  'tls.defaults.key_file': '"/etc/proconsul/dc1-server-consul-0-key.pem"',
  'tls.defaults.tls_min_version': '"TLSv1_3"',
  'tls.defaults.tls_ecdh_curves': '"X25519MLKEM768,X25519"',
  'tls.defaults.tls_cipher_suites': '"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"',
  'auto_encrypt.dns_san': '["web-1.example.com"]',
  'auto_encrypt.ip_san': '["198.51.100.4"]',
  default_query_time: '"1m"',
  max_query_time: '"5m"',
  discovery_max_stale: '"5s"',
  log_level: '"warn"',
  log_sublevels: '{ raft = "debug" }',
  log_file: '"/var/log/proconsul/"',
  log_rotate_bytes: '100000000',
  log_rotate_duration: '"1h"',
  log_rotate_max_files: '7',
  syslog_facility: '"DAEMON"',
  pid_file: '"/run/proconsul/agent.pid"',
  format_level: '1',
  'performance.raft_multiplier': '3',
  'performance.rpc_hold_timeout': '"3s"',
  'autopilot.last_contact_threshold': '"500ms"',
  'autopilot.max_trailing_logs': '1000',
  'autopilot.min_quorum': '3',
  'autopilot.server_stabilization_time': '"30s"',
  'telemetry.metrics_prefix': '"registry"',
  'telemetry.prometheus_retention_time': '"60s"',
  'telemetry.prefix_filter': '["+consul.raft", "-consul.api"]',
  'telemetry.statsd_address': '"127.0.0.1:8125"',
  'telemetry.statsite_address': '"127.0.0.1:8125"',
  'telemetry.dogstatsd_addr': '"127.0.0.1:8125"',
  'telemetry.dogstatsd_tags': '["env:test"]',
  'limits.kv_max_value_size': '1048576',
  'limits.kv_versions': '100',
  'limits.state_max_size': '1073741824',
  'limits.kv_versions_size': '67108864',
  'limits.txn_max_req_len': '1048576',
  'limits.http_max_conns_per_client': '1000',
  'limits.https_handshake_timeout': '"10s"',
  'limits.rpc_max_conns_per_client': '200',
  'limits.rpc_handshake_timeout': '"10s"',
  'limits.rpc_client_timeout': '"30s"',
  'limits.rpc_rate': '100',
  'limits.rpc_max_burst': '200',
  'limits.request_limits.mode': '"permissive"',
  'limits.request_limits.read_rate': '5000',
  'limits.request_limits.write_rate': '500',
  'acl.default_policy': '"deny"',
  'acl.down_policy': '"async-cache"',
  'acl.token_ttl': '"10s"',
  'acl.policy_ttl': '"10s"',
  'acl.role_ttl': '"10s"',
  'acl.tokens.initial_management': token,
  'acl.tokens.default': token,
  'acl.tokens.agent': token,
  'acl.tokens.agent_recovery': token,
  'acl.tokens.replication': token,
  'acl.tokens.config_file_service_registration': token,
  'acl.tokens.dns': token,
  acl_datacenter: '"eu-west"',
  acl_replication_token: token,
}

/** Each setting stands in the first section that knows it. */
const sections: readonly (readonly [title: string, keys: RegExp])[] = [
  [
    'The most common ones',
    /^(server|bootstrap_expect|data_dir|datacenter|node_name|(bind|client)_addr|retry_join|encrypt|log_level)$|^ui_config.enabled$/,
  ],
  [
    'Identity and addresses',
    /^(node_|advertise_addr|addresses\.|ports\.|serf_[lw]an$|tagged_|translate_|unix_|primary_)/,
  ],
  ['Joining and leaving', /join|^retry_|^leave_|^skip_leave|^bootstrap$/],
  ['Gossip', /^(encrypt_|disable_keyring|serf_|gossip_|(advertise_)?reconnect_|disable_coord)/],
  ['DNS', /^(domain|alt_domain|recursors|dns_config\..*)$/],
  [
    'Services, checks and watches',
    /^(services?|check.*|watches|enable_.*script_checks|discard_.*|disable_remote_exec)$/,
  ],
  ['HTTP API and web page', /^(http_config|ui_config)\.|_query_time$|^(session_|discovery_|disable_)/],
  ['TLS', /^(tls|auto_encrypt)\.|^(enable_agent_tls|accept_consul_agents)/],
  ['Log and process', /^(log_|audit|enable_syslog|syslog_|pid_file|auto_reload_)/],
  ['Raft and autopilot', /^(performance|autopilot)\.|^format_level/],
  ['Metrics', /^telemetry\./],
  ['Limits', /^limits\./],
  ['Access control', /^acl/],
]

export interface SettingRow {
  readonly key: SettingKey
  readonly flag: string | undefined
  /** The name that the help gives to the flag's value. */
  readonly value: string | undefined
  readonly example: string
  readonly usual: string
  readonly meaning: string
}

/** Every setting once, apart from repeated ones. Throws if no section has a place for one. */
export function settingSections(): ReadonlyMap<string, readonly SettingRow[]> {
  const found = new Map(sections.map(([title]) => [title, [] as SettingRow[]]))
  for (const key of (Object.keys(settings) as SettingKey[]).filter((each) => !isRepeated(each))) {
    const section = sections.find(([, pattern]) => pattern.test(key))
    if (!section) throw new Error(`no section in scripts/settings-table.ts has a place for ${key}`)
    found.get(section[0])?.push(rowOf(key))
  }
  return found
}

function rowOf(key: SettingKey): SettingRow {
  const { flag, kind, value, help, idle }: Setting = settings[key]
  const [, meaning = help, usual = kind === 'boolean' ? 'false' : ''] =
    /^(.*) \(default:? (.*)\)$/.exec(help) ?? []
  const marks = `${reloads(key) ? '; *reloads*' : ''}${idle ? '; *without effect so far*' : ''}`
  const example = kind === 'boolean' ? String(usual !== 'true') : examples[key as keyof typeof examples]
  return { key, flag, value, example, usual, meaning: meaning + marks }
}

/** As it stands in a file: `a.b` in a section of its own. */
export function asHcl({ key, example }: Pick<SettingRow, 'key' | 'example'>): string {
  const names = key.split('.')
  const last = names.pop() as string
  return names.reduceRight((inner, name) => `${name} { ${inner} }`, `${last} = ${example}`)
}
