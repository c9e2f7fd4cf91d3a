/** Access logs, with the names and the default format that Consul's users parse. */
import type { AccessLogs } from '../../../records/proxy.ts'
import { isObject } from '../../../records/types.ts'
import type { EnvoyJson } from './resource.ts'
import { extension } from './json.ts'
import { escapePercent } from './variables.ts'

/** The Envoy command operators that are named like their log field. */
const operators = [
  'start_time',
  'route_name',
  'protocol',
  'response_code',
  'response_flags',
  'response_code_details',
  'connection_termination_details',
  'bytes_received',
  'bytes_sent',
  'duration',
  'upstream_host',
  'upstream_cluster',
  'upstream_local_address',
  'downstream_local_address',
  'downstream_remote_address',
  'requested_server_name',
  'upstream_transport_failure_reason',
]

const defaultFormat = {
  ...Object.fromEntries(operators.map((name) => [name, `%${name.toUpperCase()}%`])),
  method: '%REQ(:METHOD)%',
  path: '%REQ(X-ENVOY-ORIGINAL-PATH?:PATH)%',
  authority: '%REQ(:AUTHORITY)%',
  user_agent: '%REQ(USER-AGENT)%',
  request_id: '%REQ(X-REQUEST-ID)%',
  x_forwarded_for: '%REQ(X-FORWARDED-FOR)%',
  upstream_service_time: '%RESP(X-ENVOY-UPSTREAM-SERVICE-TIME)%',
}

/** The access logs for each request or TCP connection. */
export function accessLogs(settings: AccessLogs, name: string = 'Consul Listener Filter Log'): EnvoyJson[] {
  if (!settings.enabled) return []
  const fields = { log_format: formatOf(settings) }
  if (settings.type === 'file')
    return [extension(name, 'access_loggers.file.v3.FileAccessLog', { ...fields, path: settings.path })]
  const stream = settings.type === 'stderr' ? 'Stderr' : 'Stdout'
  return [extension(name, `access_loggers.stream.v3.${stream}AccessLog`, fields)]
}

/** The access logs for connections that match no filter chain. */
export function listenerLogs(settings: AccessLogs): EnvoyJson[] {
  if (settings.disableListenerLogs) return []
  const filter = { response_flag_filter: { flags: ['NR'] } }
  return accessLogs(settings, 'Consul Listener Log').map((log) => ({ ...log, filter }))
}

function formatOf({ jsonFormat, textFormat }: AccessLogs): EnvoyJson {
  if (jsonFormat === '' && textFormat !== '')
    return { text_format_source: { inline_string: escapePercent(textFormat).replace(/\n?$/, '\n') } }
  return { json_format: parseObject(jsonFormat) ?? defaultFormat }
}

function parseObject(json: string): object | undefined {
  try {
    const value: unknown = JSON.parse(json, (_, each: unknown) =>
      typeof each === 'string' ? escapePercent(each) : each,
    )
    return isObject(value) && !Array.isArray(value) ? value : undefined
  } catch {
    return undefined
  }
}
