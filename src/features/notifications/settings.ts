/** Parses watches of type `health_changes`. */
import { formatDurationMs, parseDurationMs } from '../../base/duration.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import { server } from '../../config/node.ts'
import type { Resolver } from '../../config/resolver.ts'
import { rule, setting } from '../../config/setting.ts'
import { isObject, type Block } from '../../config/values.ts'
import {
  handlerOf,
  namespaceOf,
  refuseUnknownFields,
  text,
  watches,
  type WatchHandler,
} from '../../config/watches.ts'
import { compileFilter } from './filter.ts'
import { formats, type FormatName } from './formats.ts'
import { checkJson, parseTemplate, type Template } from './template.ts'
import { exampleViews } from './view.ts'

export interface HealthWatch {
  /** Identifies the watch on all servers. */
  readonly name: string
  /** Undefined covers all namespaces, whatever the agent's default. */
  readonly namespace: string | undefined
  readonly filter: string | undefined
  /** How long a failure, and its end, must last before the watch announces it. */
  readonly forMs: number
  readonly recoveryForMs: number
  /** 0 if the watch sends no reminders. */
  readonly repeatMs: number
  /** Whether the watch also announces agent conditions that need action. */
  readonly hasConditions: boolean
  /** The file says `conditions = true`. That is part of the digest which servers compare, also across releases. */
  readonly asksForConditions: boolean
  readonly format: FormatName
  readonly template: Template | undefined
  /** The size limit for the title and the text together. */
  readonly textBytesMax: number
  /** The web UI's URL with a trailing slash, or empty. */
  readonly uiUrl: string
  /** The signing key for DingTalk and Feishu, or the PagerDuty integration key. */
  readonly secret: string | undefined
  readonly token: string | undefined
  readonly handler: WatchHandler
}

const type = 'health_changes'
export const watchesMax = 16
const dayMs = 86_400_000
const textBytes = { min: 200, max: 100_000 }

const ownFields = [
  'name',
  'filter',
  'for',
  'recovery_for',
  'repeat',
  'conditions',
  'format',
  'template',
  'secret',
  'max_length',
]
const commonFields = ['type', 'namespace', 'token', 'args', 'handler', 'handler_type', 'http_handler_config']

/** Throws an error with a message if the watch is invalid. */
export function readHealthWatch(json: Block, uiUrl = ''): HealthWatch {
  refuseUnknownFields(json, [...ownFields, ...commonFields])
  const name = text(json, 'name') ?? 'default'
  if (!/^[\w.-]{1,64}$/.test(name))
    throw new Error(
      `name: expected up to 64 letters, digits, dots, dashes and underscores, got ${JSON.stringify(name)}`,
    )
  const format = formatOf(json)
  const handler = handlerOf(json)
  const secret = secretOf(json, format, handler)
  const filter = text(json, 'filter')
  if (filter !== undefined) inField('filter', () => compileFilter(filter))
  const source = text(json, 'template') ?? formats[format].template
  const forMs = durationOf(json, 'for') ?? 30_000
  return {
    name,
    namespace: namespaceOf(json),
    filter,
    forMs,
    recoveryForMs: durationOf(json, 'recovery_for') ?? forMs,
    repeatMs: repeatOf(json, format),
    hasConditions: conditionsOf(json),
    asksForConditions: json['conditions'] === true,
    format,
    template: source === undefined ? undefined : inField('template', () => templateOf(source, format)),
    textBytesMax: lengthOf(json, format),
    uiUrl,
    secret,
    token: text(json, 'token'),
    handler,
  }
}

function secretOf(json: Block, format: FormatName, handler: WatchHandler): string | undefined {
  const secret = text(json, 'secret')
  const isHttp = handler.kind === 'http'
  if (secret !== undefined && (!isHttp || !['dingtalk', 'feishu', 'pagerduty'].includes(format)))
    throw new Error(
      'secret: only HTTP handlers with the format dingtalk, feishu or pagerduty use one; remove it',
    )
  if (secret === undefined && isHttp && format === 'pagerduty')
    throw new Error('secret: the format pagerduty needs the integration key of an Events API v2 integration')
  return secret
}

function lengthOf(json: Block, format: FormatName): number {
  const given = json['max_length'] ?? formats[format].textBytesMax
  const { min, max } = textBytes
  if (typeof given === 'number' && Number.isInteger(given) && given >= min && given <= max) return given
  throw new Error(
    `max_length: expected a number of bytes from ${min} to ${max}, got ${JSON.stringify(given)}`,
  )
}

/** A watch for one namespace belongs to a team, which cannot repair the cluster. */
function conditionsOf(json: Block): boolean {
  const given = json['conditions'] ?? namespaceOf(json) === undefined
  if (typeof given === 'boolean') return given
  throw new Error(`conditions: expected true or false, got ${JSON.stringify(given)}`)
}

function formatOf(json: Block): FormatName {
  const format = text(json, 'format') ?? 'json'
  if (Object.hasOwn(formats, format)) return format as FormatName
  throw new Error(`format: expected one of ${Object.keys(formats).join(', ')}, got ${JSON.stringify(format)}`)
}

function durationOf(json: Block, name: string): number | undefined {
  const given = text(json, name)
  if (given === undefined) return undefined
  const ms = parseDurationMs(given)
  if (ms !== undefined && ms >= 0 && ms <= dayMs) return ms
  throw new Error(`${name}: expected a duration of up to 24h, such as "30s", got ${JSON.stringify(given)}`)
}

function repeatOf(json: Block, format: FormatName): number {
  const defaultMs: number = formats[format].repeatMs
  const ms = durationOf(json, 'repeat') ?? defaultMs
  if (ms >= 1_000 || (ms === 0 && defaultMs === 0)) return ms
  throw new Error(`repeat: the format ${format} needs at least 1s, got ${formatDurationMs(ms)}`)
}

function templateOf(source: string, format: FormatName): Template {
  const views = exampleViews()
  const template = parseTemplate(source, views[0])
  const bodies = views.map((view) => checkJson(template, view))
  if (format === 'feishu' && !bodies.every(isObject))
    throw new Error('Feishu expects an object, as { "msg_type": … }')
  if (format === 'pagerduty' && !bodies.every(isObject))
    throw new Error('PagerDuty expects an object, as { "event_action": … }')
  return template
}

function inField<T>(name: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new Error(`${name}: ${(error as Error).message}`, { cause: error })
  }
}

const uiUrl = setting('ui_config.external_url', {
  kind: 'text',
  help: 'The URL at which users open the web UI, used for links in notifications',
  example: '"https://registry.example.com/ui/"',
  reloads: true,
  convert(given, { problems }) {
    if (!given) return ''
    const url = URL.parse(given)
    if (url && /^https?:$/.test(url.protocol) && !url.search && !url.hash && !url.username && !url.password)
      return url.origin + (url.pathname === '/' ? '/ui/' : url.pathname.replace(/\/?$/, '/'))
    problems.push(
      'ui_config.external_url: expected an http or https URL without credentials, query or fragment, such as "https://registry.example.com/ui/"',
    )
    return ''
  },
})

function readHealthWatches(resolver: Resolver): readonly HealthWatch[] {
  const { problems, warnings } = resolver
  const blocks = resolver.given(watches)?.filter((block) => block['type'] === type) ?? []
  const byName = new Map<string, HealthWatch>()
  for (const block of blocks) {
    try {
      const watch = readHealthWatch(block, resolver.get(uiUrl))
      if (byName.has(watch.name))
        throw new Error(`two watches have the name ${watch.name}; give each its own name`)
      byName.set(watch.name, watch)
      for (const mistake of compileFilter(watch.filter).mistakes)
        warnings.push(`the watch ${watch.name}: ${mistake}`)
    } catch (error) {
      const label = JSON.stringify({ type, name: block['name'] })
      problems.push(`Failed to parse watch (${label}): ${(error as Error).message}`)
    }
  }
  if (blocks.length > watchesMax)
    problems.push(`there are ${blocks.length} watches of type ${type}, and at most ${watchesMax} are allowed`)
  if (blocks.length > 0 && !resolver.get(server))
    warnings.push(`a watch of type ${type} has no effect on a client agent; configure it on all servers`)
  return [...byName.values()]
}

export const notificationSettings = featureSettings({
  name: 'notifications',
  title: 'Notifications',
  watchTypes: [type],
  fields: { uiUrl, watches: rule({}, (_, resolver) => readHealthWatches(resolver), { reloads: true }) },
})
