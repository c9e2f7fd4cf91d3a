/**
 * Generates parts of `docs/` from the code: `npm run generate`. Pages are written manually, except
 * for `docs/api/` and the text between `<!-- begin NAME -->` and `<!-- end -->`.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Flag, FlagTable } from '../src/config/flags.ts'
import { foreignSettings, type ForeignSetting } from '../src/config/foreign-settings.ts'
import { metricTable, schema } from '../src/features/features.ts'
import * as rows from '../src/api/filter/fields.ts'
import { conditionTable } from '../src/domain/condition-table.ts'
import { failures, type FailureCode } from '../src/base/failure.ts'
import { compareKeys } from '../src/base/order.ts'
import { clusterFlags, reachFlags } from '../src/cli/agent-api.ts'
import { backupMetrics } from '../src/cli/backup/metrics.ts'
import { proxyMetrics } from '../src/features/mesh/proxy/metrics.ts'
import { formats } from '../src/features/notifications/formats.ts'
import { commandTable } from '../src/cli/command-table.ts'
import type { Help } from '../src/cli/command.ts'
import { declarations } from './api/declarations.ts'
import { endpoints, routes as routeTable, topics } from './api/endpoints.ts'
import { openApi } from './api/openapi.ts'
import { overviewParts, pageOf } from './api/pages.ts'
import { limitTables } from './limits.ts'
import { code, table } from './markdown.ts'
import { remedies } from './remedies.ts'
import { settingSections } from './settings-table.ts'

/** Pages with generated parts. */
export const pages = [
  'cli',
  'conditions',
  'configuration',
  'endpoints',
  'errors',
  'limits',
  'metrics',
  'reference/alert-templates',
].map((name) => join(import.meta.dirname, `../docs/${name}.md`))

/** Files that are generated as a whole, by their paths in the repository. */
export const generatedFiles: ReadonlyMap<string, string> = new Map([
  ['docs/api/openapi.json', `${JSON.stringify(openApi, undefined, 2)}\n`],
  ['sdk/src/gen/api.ts', declarations],
  ...topics.map((topic) => [`docs/api/${topic.name}.md`, pageOf(topic)] as const),
])

const filtered: readonly (readonly [endpoints: string, fields: rows.Fields])[] = [
  ['/v1/catalog/nodes', rows.nodeFields],
  ['/v1/catalog/service/:name, services', rows.serviceNodeFields],
  ['/v1/catalog/node/:name, node-services/:name', rows.serviceFields],
  ['/v1/health/service/:name, /v1/internal/ui/services', rows.instanceFields],
  ['/v1/health/node/:name, checks/:name, state/:state, /v1/agent/checks', rows.checkFields],
  ['/v1/agent/services', rows.agentServiceFields],
  ['/v1/agent/members', rows.memberFields],
  ['/v1/internal/ui/nodes', rows.nodeInfoFields],
]

const helps = await Promise.all(
  Object.entries(commandTable).map(async ([name, entry]) => [name, (await entry.load()).help] as const),
)

const generated: Readonly<Record<string, string>> = {
  'index of commands': indexOfCommands(),
  commands: helps.map(([name, help]) => describe(name, help)).join('\n\n'),
  'flags for reaching an agent': flagTable({ ...reachFlags, ...clusterFlags }),
  settings: listSettings(),
  'settings that reload': listReloading(),
  'settings refused': listForeign('refused'),
  'settings without effect': listForeign('no-effect'),
  'settings accepted': listForeign('moot'),
  ...overviewParts,
  'internal endpoints': listUndescribed(),
  errors: listErrors(),
  conditions: listConditions(),
  ...limitTables,
  metrics: listMetrics(),
  'backup metrics': table(
    ['Name', 'Kind', 'Meaning'],
    Object.entries(backupMetrics).map(([name, { kind, help }]) => [code(name), kind, help]),
  ),
  'proxy metrics': table(
    ['Name', 'Kind', 'Meaning'],
    Object.entries(proxyMetrics).map(([name, { kind, help }]) => [code(name), kind, help]),
  ),
  selectors: listSelectors(),
  'alert templates': listTemplates(),
}

/** The page with all generated parts updated. */
export function refreshed(page: string): string {
  return page.replace(/^(<!-- begin (.*) -->)$[^]*?^<!-- end -->$/gm, (_, begin: string, name: string) => {
    const text = generated[name]
    if (text === undefined)
      throw new Error(`unknown part "${name}"; expected one of: ${Object.keys(generated).join(', ')}`)
    return `${begin}\n\n${text}\n\n<!-- end -->`
  })
}

function flagName(name: string, value?: string): string {
  return code(value ? `-${name}=${value}` : `-${name}`)
}

function flagTable(flags: FlagTable): string {
  return table(
    ['Flag', 'Meaning'],
    Object.entries(flags).map(([name, { value, help }]) => [flagName(name, value), help]),
  )
}

/** One row for each first word, with a link to the section of every command. */
function indexOfCommands(): string {
  const link = (text: string, name: string): string => `[${code(text)}](#${name.replaceAll(' ', '-')})`
  const groups = Map.groupBy(Object.keys(commandTable), (name) => name.split(' ')[0] ?? name)
  const rows = [...groups].map(([word, names]) => {
    const below = names.filter((name) => name !== word).map((name) => link(name.slice(word.length + 1), name))
    const own = commandTable[word]
    return [own ? link(word, word) : code(word), [own?.purpose, below.join(', ')].filter(Boolean).join(': ')]
  })
  return table(['Command', 'Purpose or subcommands'], rows)
}

function describe(name: string, { purpose, usage, examples, exitCodes, flags }: Help): string {
  const call = (rest: string): string => `proconsul ${name} ${rest}`.trimEnd()
  const shown = examples.map(([task, line]) => `\n# ${task}\n${call(line)}`)
  const own = Object.values(flags)
    .filter((each) => each !== reachFlags)
    .map(withoutCommonFlags)
    .filter((each) => Object.keys(each).length > 0)
  return [
    `## ${name}`,
    purpose,
    ['```', call(usage), ...shown, '```'].join('\n'),
    ...own.map(flagTable),
    ...(exitCodes ? [table(['Exit code', 'Meaning'], Object.entries(exitCodes))] : []),
    ...(name === 'agent'
      ? ['All other flags are listed with [the settings](configuration.md#settings).']
      : []),
  ].join('\n\n')
}

/** Omits common flags, which are listed once, and flags of `agent` that are listed with their settings. */
function withoutCommonFlags(flags: FlagTable): FlagTable {
  const shared: readonly unknown[] = Object.values(clusterFlags)
  const hasSetting = ({ key = '' }: Flag): boolean => schema.settings.has(key)
  return Object.fromEntries(
    Object.entries(flags).filter(([, flag]) => !shared.includes(flag) && !hasSetting(flag)),
  )
}

function listTemplates(): string {
  return Object.entries(formats)
    .flatMap(([name, { template }]) =>
      template ? [`### ${name}`, ['```text', template, '```'].join('\n')] : [],
    )
    .join('\n\n')
}

function listSettings(): string {
  const head = ['Key in a file', 'Flag', 'Default', 'Range', 'Example', 'Meaning']
  const tables = [...settingSections(schema)].map(([title, found]) => {
    const rows = found.map(({ key, flag, value, example, default: standard, range, meaning }) => {
      return [code(key), flag ? flagName(flag, value) : '', standard, range, code(example), meaning]
    })
    return `### ${title}\n\n${table(head, rows)}`
  })
  return tables.join('\n\n')
}

function listReloading(): string {
  const rows = [...settingSections(schema)].flatMap(([title, found]) => {
    const keys = found.filter(({ key }) => schema.settings.get(key)?.reloads).map(({ key }) => code(key))
    return keys.length > 0 ? [[title, keys.join(', ')]] : []
  })
  return table(['Section', 'Settings'], rows)
}

/** One paragraph per reason. */
function listForeign(fate: ForeignSetting['fate']): string {
  const found = [...foreignSettings].filter(
    ([key, setting]) => setting.fate === fate && !schema.settings.has(key),
  )
  const byReason = Map.groupBy(found, ([, { reason = '' }]) => reason)
  const paragraphs = [...byReason].map(([reason, members]) => {
    const sorted = members.toSorted(([a], [b]) => (a < b ? -1 : 1))
    const names = sorted.map(([key, { flag }]) => (flag ? `${code(key)} (${flagName(flag)})` : code(key)))
    return wrap(`${names.join(', ')}${reason && `: ${reason}`}.`)
  })
  return paragraphs.join('\n\n')
}

function wrap(text: string): string {
  return text.replace(/(.{1,110})(?: |$)/g, '$1\n').trimEnd()
}

function listErrors(): string {
  // Replaces the variables of a message with their names.
  const details = new Proxy({}, { get: (_, name) => String(name).toUpperCase() })
  const rows = Object.entries(failures).map(([name, { status, say }]) => {
    const text = (say as (details: object) => string)(details)
    return [
      code(name),
      String(status),
      text === 'REASON' ? '*says what is wrong*' : text,
      remedies[name as FailureCode],
    ]
  })
  return table(['Code', 'Status', 'Text', 'What to do'], rows)
}

function listConditions(): string {
  const rows = Object.entries(conditionTable)
    .toSorted(compareKeys)
    .map(([name, { severity, followsOutage, meaning, remedy }]) => [
      code(name),
      `${severity}${followsOutage ? ', outage' : ''}`,
      meaning,
      remedy,
    ])
  return table(['Code', 'Severity', 'Meaning', 'What to do'], rows)
}

/** One row for each path. Only routes that Consul lacks have `exposes`. */
function listUndescribed(): string {
  const all = routeTable.all.filter((route) => !endpoints.some((each) => each.route === route))
  const byPath = Map.groupBy(all, ({ pattern }) => pattern)
  const rows = [...byPath]
    .toSorted(compareKeys)
    .map(([path, routes]) => [
      code(path.replace(/\/$/, '/…')),
      routes.map(({ method }) => method).join(', '),
      routes.every(({ exposes }) => exposes) ? 'yes' : '',
    ])
  return table(['Path', 'Methods', 'Only in Proconsul'], rows)
}

function listMetrics(): string {
  const rows = Object.entries(metricTable).map(([name, { kind, help }]) => [
    code(`consul.${name}`),
    kind,
    help,
  ])
  return table(['Name', 'Kind', 'Meaning'], rows)
}

function listSelectors(): string {
  const shown = ({ kind, ...field }: rows.Field, name: string): string => {
    if (kind === 'dictionary') return `${name}.KEY`
    return 'fields' in field ? `${name}.…` : name
  }
  return table(
    ['Endpoints', 'Selectors'],
    filtered.map(([endpoints, fields]) => [
      endpoints.split(', ').map(code).join(', '),
      Object.entries(fields)
        .map(([name, field]) => code(shown(field, name)))
        .join(', '),
    ]),
  )
}

if (import.meta.main) {
  for (const [file, text] of generatedFiles) writeFileSync(join(import.meta.dirname, '..', file), text)
  for (const file of pages) writeFileSync(file, refreshed(readFileSync(file, 'utf8')))
}
