/** Reads the watches of the type `health_changes`. */
import { compile, Unfit } from '../../api/filter/compile.ts'
import type { Field, Fields } from '../../api/filter/fields.ts'
import { unlimited } from '../../base/budget.ts'
import { parse } from '../../api/filter/parse.ts'
import { formatDurationMs, parseDurationMs } from '../../base/duration.ts'
import { featureSettings } from '../../config/feature-settings.ts'
import { server } from '../../config/node.ts'
import type { Resolver } from '../../config/resolver.ts'
import { rule } from '../../config/setting.ts'
import { isObject, type Block } from '../../config/values.ts'
import { handlerOf, refuseUnknownFields, text, watches, type WatchHandler } from '../../config/watches.ts'
import { formats, type FormatName } from './formats.ts'
import { checkJson, parseTemplate, type Template } from './template.ts'
import { exampleViews } from './view.ts'

export interface HealthWatch {
  /** Identifies the watch on all servers. */
  readonly name: string
  readonly filter: string | undefined
  /** How long a failure, and its end, must last before the watch announces it. */
  readonly forMs: number
  readonly recoveryForMs: number
  /** 0 if the watch sends no reminders. */
  readonly repeatMs: number
  readonly format: FormatName
  readonly template: Template | undefined
  /** The key for the signatures of DingTalk and Feishu. */
  readonly secret: string | undefined
  readonly token: string | undefined
  readonly handler: WatchHandler
}

const type = 'health_changes'
const watchesMax = 16
const dayMs = 86_400_000

const ownFields = ['name', 'filter', 'for', 'recovery_for', 'repeat', 'format', 'template', 'secret']
const commonFields = ['type', 'token', 'args', 'handler', 'handler_type', 'http_handler_config']

const word: Field = { kind: 'text' }
const labels: Field = { kind: 'dictionary', each: word }
const filterFields: Fields = {
  Node: word,
  NodeMeta: labels,
  ServiceID: word,
  ServiceName: word,
  ServiceTags: { kind: 'texts' },
  ServiceMeta: labels,
  CheckID: word,
  CheckName: word,
  Inherited: { kind: 'flag' },
  Status: word,
  Output: word,
}

export const compileFilter = (filter: string): ((row: object) => boolean) => {
  const test = compile(parse(filter), filterFields)
  return (row) => test(row, unlimited)
}

/** Throws an error with a message if the watch is invalid. */
export function readHealthWatch(json: Block): HealthWatch {
  refuseUnknownFields(json, [...ownFields, ...commonFields])
  const name = text(json, 'name') ?? 'default'
  if (!/^[\w.-]{1,64}$/.test(name))
    throw new Error(
      `name: expected up to 64 letters, digits, dots, dashes and underscores, got ${JSON.stringify(name)}`,
    )
  const format = formatOf(json)
  const handler = handlerOf(json)
  const secret = text(json, 'secret')
  if (secret !== undefined && (handler.kind !== 'http' || !['dingtalk', 'feishu'].includes(format)))
    throw new Error(
      'secret: only HTTP handlers with the format dingtalk or feishu sign their messages; remove it',
    )
  const filter = text(json, 'filter')
  if (filter !== undefined) inField('filter', () => checkFilter(filter))
  const source = text(json, 'template') ?? formats[format].template
  const forMs = durationOf(json, 'for') ?? 30_000
  return {
    name,
    filter,
    forMs,
    recoveryForMs: durationOf(json, 'recovery_for') ?? forMs,
    repeatMs: repeatOf(json, format),
    format,
    template: source === undefined ? undefined : inField('template', () => templateOf(source, format)),
    secret,
    token: text(json, 'token'),
    handler,
  }
}

function checkFilter(filter: string): void {
  try {
    compileFilter(filter)
  } catch (error) {
    if (!(error instanceof Unfit)) throw error
    throw new Error(`${error.message}; the selectors are ${Object.keys(filterFields).join(', ')}`, {
      cause: error,
    })
  }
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
  const usualMs: number = formats[format].repeatMs
  const ms = durationOf(json, 'repeat') ?? usualMs
  if (ms >= 1_000 || (ms === 0 && usualMs === 0)) return ms
  throw new Error(`repeat: the format ${format} needs at least 1s, got ${formatDurationMs(ms)}`)
}

function templateOf(source: string, format: FormatName): Template {
  const views = exampleViews()
  const template = parseTemplate(source, views[0])
  const bodies = views.map((view) => checkJson(template, view))
  if (format === 'feishu' && !bodies.every(isObject))
    throw new Error('Feishu expects an object, as { "msg_type": … }')
  return template
}

function inField<T>(name: string, read: () => T): T {
  try {
    return read()
  } catch (error) {
    throw new Error(`${name}: ${(error as Error).message}`, { cause: error })
  }
}

function readHealthWatches(resolver: Resolver): readonly HealthWatch[] {
  const { problems, warnings } = resolver
  const blocks = resolver.given(watches)?.filter((block) => block['type'] === type) ?? []
  const byName = new Map<string, HealthWatch>()
  for (const block of blocks) {
    try {
      const watch = readHealthWatch(block)
      if (byName.has(watch.name))
        throw new Error(`two watches have the name ${watch.name}; give each its own name`)
      byName.set(watch.name, watch)
    } catch (error) {
      const label = JSON.stringify({ type, name: block['name'] })
      problems.push(`Failed to parse watch (${label}): ${(error as Error).message}`)
    }
  }
  if (blocks.length > watchesMax)
    problems.push(
      `there are ${blocks.length} watches of the type ${type}, and at most ${watchesMax} are allowed`,
    )
  if (blocks.length > 0 && !resolver.get(server))
    warnings.push(`a watch of the type ${type} has no effect on a client agent; configure it on all servers`)
  return [...byName.values()]
}

export const notificationSettings = featureSettings({
  name: 'notifications',
  title: 'Notifications',
  watchTypes: [type],
  fields: { watches: rule({}, (_, resolver) => readHealthWatches(resolver), { reloads: true }) },
})
