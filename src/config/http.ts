/** How this agent serves HTTP. The addresses are settled elsewhere. */
import { validateHeaderName, validateHeaderValue } from 'node:http'
import { isNetwork } from './addresses.ts'
import { notNegative } from './bounds.ts'
import type { Choices } from './choices.ts'
import type { Setting } from './settings.ts'

export interface HttpConfig {
  /** Unix domain sockets that serve HTTP to programs on this host. */
  readonly sockets: readonly string[]
  /** Owner and group of these sockets, by name or number, and their mode; undefined: as the process creates them. */
  readonly socketRights: { readonly user?: string; readonly group?: string; readonly mode?: number }
  /** Sent with every response. */
  readonly headers: Readonly<Record<string, string>>
  /** Requests for paths that begin with one of these are rejected. */
  readonly blockedPaths: readonly string[]
  /** Networks such as `10.0.0.0/8` that may send writes; empty: any. */
  readonly writersFrom: readonly string[]
  readonly headerBytesMax: number
  readonly refuseUnprintable: boolean
  /** The operator's own web page, in place of the built-in one. */
  readonly uiFolder: string | undefined
  /** Path of the web page, e.g. `/ui/`. */
  readonly uiPath: string
  /** URLs of other web pages, with placeholders. */
  readonly dashboards: Readonly<Record<string, string>>
}

/** How long blocking queries wait, and how stale answers may be, unless the request says otherwise. */
export interface QueryConfig {
  readonly waitMsUsual: number
  readonly waitMsMax: number
  /** Above 0, any server may answer reads of nodes and services, if its data is at most this old. */
  readonly discoveryMaxStaleMs: number
}

export const httpSettings = {
  'http_config.response_headers': {
    kind: 'pairs',
    help: 'Headers of every response, for example to allow CORS',
  },
  'http_config.block_endpoints': {
    kind: 'list',
    help: 'Paths to reject with status 403, such as /v1/agent, with all paths below them, and the endpoints of Proconsul that serve the same data',
  },
  'http_config.allow_write_http_from': {
    flag: 'allow-write-http-from',
    kind: 'list',
    value: 'NETWORK',
    help: 'Accept writes over HTTP only from this network; repeat for more (default: any)',
  },
  'http_config.max_header_bytes': {
    kind: 'number',
    help: 'Maximum size of the headers of a request, in bytes (default 1048576)',
  },
  disable_http_unprintable_char_filter: {
    kind: 'boolean',
    help: 'Accept paths with unprintable characters',
  },
  disable_kv_key_validation: {
    kind: 'boolean',
    help: 'Accept key names that could mislead a proxy, such as a/../b (default true)',
  },
  'unix_sockets.user': { kind: 'text', help: 'Owner of the unix://PATH sockets, by name or number' },
  'unix_sockets.group': { kind: 'text', help: 'Group of the unix://PATH sockets, by name or number' },
  'unix_sockets.mode': { kind: 'text', help: 'Mode of the unix://PATH sockets, such as 0660' },
  'ui_config.dir': {
    flag: 'ui-dir',
    kind: 'text',
    value: 'FOLDER',
    help: 'Serve your own web page from this folder',
  },
  'ui_config.content_path': {
    flag: 'ui-content-path',
    kind: 'text',
    value: 'PATH',
    help: 'Path of the web page (default /ui/)',
  },
  'ui_config.dashboard_url_templates': {
    kind: 'pairs',
    help: 'Links from the web page to other ones: `service` to the dashboard of a service, with {{Service.Name}} and {{Datacenter}} in its URL',
  },
  default_query_time: {
    flag: 'default-query-time',
    kind: 'duration',
    value: 'TIME',
    help: 'How long a blocking query waits if it has no ?wait (default 300s)',
  },
  max_query_time: {
    flag: 'max-query-time',
    kind: 'duration',
    value: 'TIME',
    help: 'Maximum wait time of a blocking query (default 600s)',
  },
  discovery_max_stale: {
    kind: 'duration',
    help: 'Let any server answer reads of nodes and services if its data is at most this old (default 0s: only up-to-date servers)',
  },
} as const satisfies Readonly<Record<string, Setting>>

export function settleHttp(choices: Choices, sockets: readonly string[]): HttpConfig {
  return {
    sockets,
    socketRights: settleRights(choices),
    headers: settleHeaders(choices),
    blockedPaths: choices.get('http_config.block_endpoints') ?? [],
    writersFrom: settleWriters(choices),
    headerBytesMax: notNegative(choices, 'http_config.max_header_bytes', 0) || 1_048_576,
    refuseUnprintable: !choices.get('disable_http_unprintable_char_filter'),
    uiFolder: settleUiFolder(choices),
    uiPath: settleUiPath(choices),
    dashboards: settleDashboards(choices),
  }
}

export function settleQueries(choices: Choices): QueryConfig {
  const waitMsMax = notNegative(choices, 'max_query_time', 600_000) || 600_000
  return {
    waitMsUsual: Math.min(notNegative(choices, 'default_query_time', 300_000) || 300_000, waitMsMax),
    waitMsMax,
    discoveryMaxStaleMs: notNegative(choices, 'discovery_max_stale', 0),
  }
}

/** Capitalised as Go does. The API's own headers are too, so a response never repeats a header. */
function settleHeaders(choices: Choices): HttpConfig['headers'] {
  const given = Object.entries(choices.get('http_config.response_headers') ?? {})
  for (const [name, value] of given) {
    try {
      validateHeaderName(name)
      validateHeaderValue(name, value)
    } catch (error) {
      choices.problems.push(`http_config.response_headers: ${(error as Error).message}`)
    }
  }
  const spelled = (name: string): string =>
    name.toLowerCase().replaceAll(/(?<![^-])[a-z]/g, (first) => first.toUpperCase())
  return Object.fromEntries(given.map(([name, value]) => [spelled(name), value]))
}

function settleRights(choices: Choices): HttpConfig['socketRights'] {
  const [user, group, mode] = (['user', 'group', 'mode'] as const).map((name) =>
    choices.get(`unix_sockets.${name}`),
  )
  if (mode && !/^[0-7]{3,4}$/.test(mode)) {
    choices.problems.push(`unix_sockets.mode: "${mode}": expected an octal mode such as 0660`)
  }
  return { ...(user && { user }), ...(group && { group }), ...(mode && { mode: Number.parseInt(mode, 8) }) }
}

function settleWriters(choices: Choices): readonly string[] {
  const networks = choices.get('http_config.allow_write_http_from') ?? []
  for (const text of networks) {
    if (!isNetwork(text)) choices.problems.push(`allow_write_http_from: invalid cidr: ${text}`)
  }
  return networks
}

function settleUiFolder(choices: Choices): string | undefined {
  const folder = choices.get('ui_config.dir') || undefined
  if (folder !== undefined && choices.get('ui_config.enabled')) {
    choices.problems.push(
      'Both the ui and ui-dir flags were specified, please provide only one. -ui-dir serves a page of your own',
    )
  }
  return folder
}

function settleDashboards(choices: Choices): Readonly<Record<string, string>> {
  const templates = choices.get('ui_config.dashboard_url_templates') ?? {}
  for (const [name, url] of Object.entries(templates)) {
    if (!/^https?:\/\/./.test(url))
      choices.problems.push(
        `ui_config.dashboard_url_templates values must be a valid http or https URL. received for ${name}: ${JSON.stringify(url)}`,
      )
  }
  return templates
}

function settleUiPath(choices: Choices): string {
  const path = choices.get('ui_config.content_path') || '/ui/'
  if (!/^[\w/-]+$/.test(path)) {
    choices.problems.push(`ui-content-path can only contain alphanumeric, -, _, or /. received: ${path}`)
  }
  return `/${path}/`.replaceAll(/\/+/g, '/')
}
