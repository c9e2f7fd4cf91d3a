/**
 * Consul settings that this agent recognizes but does not support. Settings that only tune or add something are accepted with a warning.
 * Security settings are rejected: an agent must never run less securely than it was configured to.
 */
import type { Kind } from './values.ts'

export interface ForeignSetting {
  readonly flag?: string
  readonly kind: Kind
  /** `moot`: the agent already behaves this way, or the setting concerns something that it never does. */
  readonly fate: 'moot' | 'no-effect' | 'refused'
  /** Completes the error message: what is missing, and the remedy. */
  readonly reason?: string
  /** Values and nested settings with no security effect. They only cause a warning. */
  readonly harmless?: readonly string[]
}

const noAutoConfig = 'this is not supported; use auto_encrypt to give certificates to clients'
const enterprise = 'this is a feature of Consul Enterprise; remove it'

function list(
  fate: ForeignSetting['fate'],
  kind: Kind,
  names: string,
  reason?: string,
): [string, ForeignSetting][] {
  return names
    .trim()
    .split(/\s+/)
    .map((name) => {
      const [key, flag] = name.split('=') as [string, string | undefined]
      return [
        key,
        { kind, fate, ...(flag !== undefined && { flag }), ...(reason !== undefined && { reason }) },
      ]
    })
}

/** By name in files, with everything below that name. Written as `key` or `key=flag`. */
export const foreignSettings: ReadonlyMap<string, ForeignSetting> = new Map([
  ...list('moot', 'boolean', 'disable_host_node_id=disable-host-node-id'),
  ...list(
    'moot',
    'any',
    `acl.msp_disable_bootstrap dns_config.cache_max_age enable_debug http_config.use_cache
    performance.leave_drain_time snapshot_agent dns_config.prefer_namespace dns_config.use_cache
    disable_update_check disable_anonymous_signature version version_metadata version_prerelease revision
    build_date ae_interval check_deregister_interval_min check_reap_interval consul segment_limit
    segment_name_limit sync_coordinate_interval_min sync_coordinate_rate_target acl_disabled_ttl
    acl_enforce_version_8
    enable_central_service_config server_name tls_prefer_server_cipher_suites use_streaming_backend rpc
    server_rejoin_age_max reporting acl.disabled_ttl acl.tokens.managed_service_provider
    federation_state_anti_entropy_sync_interval license_poll_base_time license_poll_max_time
    license_update_base_time license_update_max_time token_dirs`,
  ),

  ...list(
    'no-effect',
    'number',
    `protocol=protocol
    raft_protocol=raft-protocol`,
  ),
  ...list('no-effect', 'list', 'primary_gateways=primary-gateway'),
  ...list(
    'no-effect',
    'any',
    `advertise_addr_wan_ipv4 advertise_addr_wan_ipv6
    autopilot.disable_upgrade_migration autopilot.redundancy_zone_tag autopilot.upgrade_version_tag
    cache cloud config_entries locality connect experiments peering
    ports.proxy_max_port ports.proxy_min_port enable_xds_load_balancing performance.enable_xds_load_balancing
    performance.grpc_keepalive_interval performance.grpc_keepalive_timeout
    primary_gateways_interval
    raft_boltdb raft_logstore raft_snapshot_interval raft_snapshot_threshold raft_trailing_logs
    telemetry.circonus_api_app telemetry.circonus_api_token telemetry.circonus_api_url
    telemetry.circonus_broker_id telemetry.circonus_broker_select_tag
    telemetry.circonus_check_display_name telemetry.circonus_check_force_metric_activation
    telemetry.circonus_check_id telemetry.circonus_check_instance_id telemetry.circonus_check_search_tag
    telemetry.circonus_check_tags telemetry.circonus_submission_interval
    telemetry.circonus_submission_url telemetry.disable_per_tenancy_usage_metrics
    telemetry.enable_host_metrics telemetry.retry_failed_connection
    ui_config.metrics_provider ui_config.metrics_provider_files ui_config.metrics_provider_options_json
    ui_config.metrics_proxy xds feature_gates raft_prevote_disabled telemetry.certificate
    http_config.read_timeout http_config.read_header_timeout http_config.write_timeout http_config.idle_timeout
    tls.defaults.use_auto_cert tls.internal_rpc.use_auto_cert tls.https.use_auto_cert`,
  ),

  ...list('refused', 'any', 'auto_config', noAutoConfig),
  ...list('refused', 'boolean', 'non_voting_server=non-voting-server read_replica=read-replica', enterprise),
  ...list('refused', 'text', 'segment=segment', enterprise),
  [
    'partition',
    { flag: 'partition', kind: 'text', fate: 'refused', reason: enterprise, harmless: ['default'] },
  ],
  ...list('refused', 'any', 'segments license_path global_registry', enterprise),
])

const noAtlas = 'remove it: Atlas no longer exists'
const inRetryJoin = (provider: string): string => `use retry_join = ["provider=${provider} …"]`

/** Remedies for settings that Consul or Proconsul no longer has. */
export const replacedSettings: Readonly<Record<string, string>> = {
  'addresses.rpc': 'remove it; commands use the HTTP API',
  'ports.rpc': 'remove it; commands use the HTTP API',
  atlas_infrastructure: noAtlas,
  atlas_join: noAtlas,
  atlas_token: noAtlas,
  'dns_config.weighted': 'remove it; DNS always follows weights',
  dogstatsd_addr: 'use telemetry.dogstatsd_addr',
  dogstatsd_tags: 'use telemetry.dogstatsd_tags',
  retry_join_azure: inRetryJoin('azure'),
  retry_join_ec2: inRetryJoin('aws'),
  retry_join_gce: inRetryJoin('gce'),
  statsd_addr: 'use telemetry.statsd_address',
  statsite_addr: 'use telemetry.statsite_address',
  statsite_prefix: 'use telemetry.metrics_prefix',
  'telemetry.statsite_prefix': 'use telemetry.metrics_prefix',
}

/** Whether everything that a rejected setting requests is harmless. */
export function isHarmless(value: unknown, harmless: readonly string[] = []): boolean {
  if (typeof value !== 'object' || value === null)
    return harmless.includes(String(value)) || asksNothing(value)
  return Object.entries(value).every(
    ([name, inner]) => harmless.includes(name) || isHarmless(inner, harmless),
  )
}

/** True for values that request nothing: disabled, empty, or made only of such values. */
export function asksNothing(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.values(value).every(asksNothing)
  return (
    value === undefined || value === null || value === false || value === '' || value === 0 || value === -1
  )
}
