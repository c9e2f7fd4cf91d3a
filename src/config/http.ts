/** How this agent serves HTTP and the web UI. The addresses are in `listeners.ts`. */
import { validateHeaderName, validateHeaderValue } from 'node:http'
import { isNetwork } from './addresses.ts'
import { negated } from './converters.ts'
import { httpSockets } from './listeners.ts'
import type { Resolver } from './resolver.ts'
import { rule, setting, type Resolved } from './setting.ts'

type Pairs = Readonly<Record<string, string>>

const uiFolder = setting('ui_config.dir', {
  kind: 'text',
  flag: 'ui-dir',
  value: 'FOLDER',
  help: 'Serve a custom web UI from this directory',
  example: '"/srv/registry-page"',
  olderNames: ['ui_dir'],
  debug: 'UIConfig.Dir',
})

export const ui = setting('ui_config.enabled', {
  kind: 'boolean',
  default: (resolver: Resolver) => resolver.get(uiFolder) !== undefined,
  inDev: true,
  flag: 'ui',
  help: 'Serve the web UI under /ui/',
  olderNames: ['ui'],
  convert: refuseTwoUis,
  debug: 'UIConfig.Enabled',
})

const socketSettings = {
  user: setting('unix_sockets.user', {
    kind: 'text',
    help: 'Owner of the unix://PATH sockets, by name or number',
    example: '"proconsul"',
  }),
  group: setting('unix_sockets.group', {
    kind: 'text',
    help: 'Group of the unix://PATH sockets, by name or number',
    example: '"www-data"',
  }),
  mode: setting('unix_sockets.mode', {
    kind: 'text',
    help: 'Mode of the unix://PATH sockets, such as 0660',
    example: '"0660"',
  }),
}

export const httpSettings = {
  /** Unix domain sockets that serve HTTP to clients on this host. */
  sockets: httpSockets,
  socketRights: rule(socketSettings, socketRights),
  headers: setting('http_config.response_headers', {
    kind: 'pairs',
    help: 'Headers of every response, for example to allow CORS',
    example: '{ "Access-Control-Allow-Origin" = "*" }',
    olderNames: ['http_api_response_headers'],
    convert: headers,
  }),
  blockedPaths: setting('http_config.block_endpoints', {
    kind: 'list',
    help: 'Paths to reject with status 403, such as /v1/agent, with all paths below them, and the Proconsul endpoints that serve the same data',
    example: '["/v1/agent/leave"]',
    debug: 'HTTPBlockEndpoints',
  }),
  writersFrom: setting('http_config.allow_write_http_from', {
    kind: 'list',
    defaultMeans: 'any',
    flag: 'allow-write-http-from',
    value: 'NETWORK',
    help: 'Accept writes over HTTP only from this network; can be repeated',
    example: '["127.0.0.0/8"]',
    convert: writers,
    debug: 'AllowWriteHTTPFrom',
  }),
  headerBytesMax: setting('http_config.max_header_bytes', {
    kind: 'number',
    default: 1_048_576,
    zeroIsDefault: true,
    min: 0,
    help: 'Maximum size of request headers, in bytes',
    example: '65536',
  }),
  isHttp2Enabled: setting('http_config.enable_http2', {
    kind: 'boolean',
    default: true,
    help: 'Offer HTTP/2 on the HTTPS port',
  }),
  refuseUnprintable: setting('disable_http_unprintable_char_filter', {
    kind: 'boolean',
    help: 'Accept paths with unprintable characters',
    convert: negated,
  }),
  threads: setting('performance.http_threads', {
    kind: 'number',
    default: 0,
    defaultMeans: 'none',
    min: 0,
    max: 64,
    help: 'Threads that serve HTTP and HTTPS in addition to the main thread',
    example: '4',
    only: 'servers',
    convert: threads,
  }),
  uiFolder,
  uiPath: setting('ui_config.content_path', {
    kind: 'text',
    default: '/ui/',
    flag: 'ui-content-path',
    value: 'PATH',
    help: 'Path of the web UI',
    example: '"/registry/"',
    olderNames: ['ui_content_path'],
    convert: uiPath,
    debug: 'UIConfig.ContentPath',
  }),
  dashboards: setting('ui_config.dashboard_url_templates', {
    kind: 'pairs',
    help: 'Links from the web UI to other pages: `service` to the dashboard of a service, with {{Service.Name}} and {{Datacenter}} in its URL',
    example: '{ service = "https://grafana.example.com/d/service?var-service={{Service.Name}}" }',
    convert: dashboards,
    debug: 'UIConfig.DashboardURLTemplates',
  }),
}

const waitMsMax = setting('max_query_time', {
  kind: 'duration',
  default: '600s',
  zeroIsDefault: true,
  min: 0,
  flag: 'max-query-time',
  value: 'TIME',
  help: 'Maximum wait time of a blocking query',
  example: '"5m"',
  debug: 'MaxQueryTime',
})

/** Settings for the handlers of the API. */
export const apiSettings = {
  /** How long blocking queries wait, and how stale responses may be, unless the request says otherwise. */
  queries: {
    defaultWaitMs: setting('default_query_time', {
      kind: 'duration',
      default: '300s',
      zeroIsDefault: true,
      min: 0,
      flag: 'default-query-time',
      value: 'TIME',
      help: 'How long a blocking query waits if it has no ?wait',
      example: '"1m"',
      convert: (ms, resolver) => Math.min(ms, resolver.get(waitMsMax)),
      debug: 'DefaultQueryTime',
    }),
    waitMsMax,
    discoveryMaxStaleMs: setting('discovery_max_stale', {
      kind: 'duration',
      default: '0s',
      defaultMeans: 'only up-to-date servers',
      min: 0,
      help: 'Let any server serve reads of nodes and services if its data is at most this old',
      example: '"5s"',
      debug: 'DiscoveryMaxStale',
    }),
  },
  checksKeyNames: setting('disable_kv_key_validation', {
    kind: 'boolean',
    default: true,
    help: 'Accept key names that could mislead a proxy, such as a/../b',
    convert: negated,
  }),
  sessionTtlMinMs: setting('session_ttl_min', {
    kind: 'duration',
    default: '10s',
    min: 0,
    help: 'Minimum TTL of a session',
    example: '"5s"',
    debug: 'SessionTTLMin',
  }),
}

/** Capitalised as Go does. The API's own headers are too, so a response never repeats a header. */
function headers(pairs: Pairs, { problems }: Resolver): Pairs {
  const given = Object.entries(pairs)
  for (const [name, value] of given) {
    try {
      validateHeaderName(name)
      validateHeaderValue(name, value)
    } catch (error) {
      problems.push(`http_config.response_headers: ${(error as Error).message}`)
    }
  }
  const spelled = (name: string): string =>
    name.toLowerCase().replaceAll(/(?<![^-])[a-z]/g, (first) => first.toUpperCase())
  return Object.fromEntries(given.map(([name, value]) => [spelled(name), value]))
}

/** For each missing field, a socket keeps the process's default. */
interface SocketRights {
  readonly user?: string
  readonly group?: string
  readonly mode?: number
}

function socketRights(
  { user, group, mode }: Resolved<typeof socketSettings>,
  { host, problems }: Resolver,
): SocketRights {
  const reason = host.unsupported?.unixSockets
  if (reason && (user || group || mode)) problems.push(`unix_sockets: ${reason}`)
  if (mode && !/^[0-7]{3,4}$/.test(mode)) {
    problems.push(`unix_sockets.mode: "${mode}": expected an octal mode such as 0660`)
  }
  return { ...(user && { user }), ...(group && { group }), ...(mode && { mode: Number.parseInt(mode, 8) }) }
}

function threads(count: number, { host, problems }: Resolver): number {
  const reason = host.unsupported?.httpThreads
  if (reason && count > 0) problems.push(`performance.http_threads: ${reason}`)
  return count
}

function writers(networks: readonly string[], { problems }: Resolver): readonly string[] {
  for (const text of networks) {
    if (!isNetwork(text)) problems.push(`allow_write_http_from: invalid cidr: ${text}`)
  }
  return networks
}

function refuseTwoUis(isOn: boolean, resolver: Resolver): boolean {
  if (resolver.given(ui) && resolver.get(uiFolder) !== undefined) {
    resolver.problems.push(
      'Both the ui and ui-dir flags were specified, please provide only one. -ui-dir serves a custom UI',
    )
  }
  return isOn
}

function dashboards(templates: Pairs, { problems }: Resolver): Pairs {
  for (const [name, url] of Object.entries(templates)) {
    if (!/^https?:\/\/./.test(url))
      problems.push(
        `ui_config.dashboard_url_templates values must be a valid http or https URL. received for ${name}: ${JSON.stringify(url)}`,
      )
  }
  return templates
}

function uiPath(path: string, { problems }: Resolver): string {
  if (!/^[\w/-]+$/.test(path)) {
    problems.push(`ui-content-path can only contain alphanumeric, -, _, or /. received: ${path}`)
  }
  return `/${path}/`.replaceAll(/\/+/g, '/')
}
