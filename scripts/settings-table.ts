/** The settings of an agent, by section, as `docs/configuration.md` shows them. */
import { describeDefault, settingsIn, type Setting } from '../src/config/setting.ts'
import { coreSettings, type Schema } from '../src/config/settings.ts'

/** The manual describes these blocks once, in `tls.defaults`. */
const isRepeated = ({ key }: Setting): boolean => /^tls\.(internal_rpc|https|grpc)\./.test(key)

/** A setting of the core stands in the first section that matches its key. */
const sections: readonly (readonly [title: string, keys: RegExp])[] = [
  [
    'The most common ones',
    /^(server|bootstrap_expect|data_dir|datacenter|default_namespace|node_name|(bind|client)_addr|retry_join|encrypt|log_level)$|^ui_config.enabled$/,
  ],
  [
    'Identity and addresses',
    /^(node_|advertise_addr|addresses\.|ports\.|serf_[lw]an$|tagged_|translate_|unix_|primary_|acl_datacenter)/,
  ],
  ['Ports for namespaces', /^(namespace_listeners|strict_namespaces)/],
  ['Joining and leaving', /join|^retry_|^leave_|^skip_leave|^bootstrap$|^bootstrap_snapshot/],
  ['Gossip', /^(encrypt_|disable_keyring|serf_|gossip_|(advertise_)?reconnect_|disable_coord)/],
  ['DNS', /^(domain|alt_domain|recursors|dns_config\..*)$/],
  [
    'Services, checks and watches',
    /^(services?|check.*|watches|enable_.*script_checks|discard_.*|disable_remote_exec)$/,
  ],
  [
    'HTTP API and web UI',
    /^(http_config|ui_config)\.|_query_time$|^(session_|discovery_|disable_)|http_threads$/,
  ],
  ['TLS', /^(tls|auto_encrypt)\.|^(enable_agent_tls|accept_consul_agents)/],
  ['Log and process', /^(log_|audit|enable_syslog|syslog_|pid_file|auto_reload_)/],
  ['Raft and autopilot', /^(performance|autopilot)\.|^format_level/],
  ['Metrics', /^telemetry\./],
  ['Limits', /^limits\./],
]

export interface SettingRow {
  readonly key: string
  readonly flag: string | undefined
  /** The name that the help gives to the flag's value. */
  readonly value: string | undefined
  readonly example: string
  readonly default: string
  /** Empty without bounds. */
  readonly range: string
  readonly meaning: string
}

/** Every setting once, apart from repeated ones. Throws if no section has a place for one. */
export function settingSections(schema: Schema): ReadonlyMap<string, readonly SettingRow[]> {
  const found = new Map(sections.map(([title]) => [title, [] as SettingRow[]]))
  for (const setting of [...schema.settings.values()].filter((each) => !isRepeated(each))) {
    const title = titleOf(setting, schema)
    found.set(title, [...(found.get(title) ?? []), rowOf(setting)])
  }
  return found
}

const blockOf = ({ key }: Setting): string | undefined => key.split('.')[0]
const coreBlocks = new Set(settingsIn(coreSettings).map(blockOf))

function titleOf(setting: Setting, { features }: Schema): string {
  const title = coreBlocks.has(blockOf(setting))
    ? sections.find(([, pattern]) => pattern.test(setting.key))?.[0]
    : features.find(({ fields }) => settingsIn(fields).includes(setting))?.title
  if (!title) throw new Error(`no section in scripts/settings-table.ts has a place for ${setting.key}`)
  return title
}

function rowOf(setting: Setting): SettingRow {
  const { key, kind, reloads, entry } = setting
  const { flag, value, help, only, example = String(entry.default !== true) } = entry
  const marks = [reloads && '*reloads*', only && `*only on ${only}*`]
  const standard = describeDefault(setting) || (kind === 'boolean' ? 'false' : '')
  return {
    key,
    flag,
    value,
    example,
    default: standard,
    range: rangeOf(setting),
    meaning: [help, ...marks].filter(Boolean).join('; '),
  }
}

function rangeOf({ entry: { min, max } }: Setting): string {
  if (max === undefined) return min === undefined ? '' : `≥ ${min}`
  return min === undefined ? `≤ ${max}` : `${min}–${max}`
}

/** As it stands in a file: `a.b` in a section of its own. */
export function asHcl({ key, example }: Pick<SettingRow, 'key' | 'example'>): string {
  const names = key.split('.')
  const last = names.pop() as string
  return names.reduceRight((inner, name) => `${name} { ${inner} }`, `${last} = ${example}`)
}
