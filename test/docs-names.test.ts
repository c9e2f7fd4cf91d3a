/** Every command, flag, setting, metric and code that a guide names exists. A name's shape tells what it is. */
import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { read, root } from '../scripts/site/pages.ts'
import { commandTable } from '../src/cli/command-table.ts'
import { foreignSettings } from '../src/config/foreign-settings.ts'
import { conditionTable } from '../src/domain/condition-table.ts'
import { failures } from '../src/base/failure.ts'
import { metricTable, schema } from '../src/features/features.ts'
import { guides, withoutCodeBlocks } from './support/guides.ts'

const flagsOf = new Map(
  await Promise.all(
    Object.entries(commandTable).map(async ([name, entry]) => {
      const { help } = await entry.load()
      return [name, Object.values(help.flags).flatMap((table) => Object.keys(table))] as const
    }),
  ),
)
const commands = [...flagsOf.keys()]
const allFlags = new Set([...flagsOf.values()].flat())
const settings = [...schema.settings.keys(), ...foreignSettings.keys()]

/** For the names that no table declares, such as fields of watches and values of the chart. */
const search = ['grep', '-ohE', '[a-z][a-z0-9]*([_-][a-z0-9]+)+', '--', 'src', 'chart', ':!*.md']
const inSources = new Set(
  execFileSync('git', search, { cwd: root, maxBuffer: 2 ** 26 })
    .toString()
    .split('\n'),
)

/** Names that belong to other programs, and examples. */
const foreign = new Set(
  [
    'app-shop consul-2 deploy-42 web-80 web-443 web-sidecar-proxy -flag=false',
    'cni_path consul.grpc_address consul.io outbound_port policy-nomad-tasks service_identity task_identity transparent_proxy work_dir',
    'query-passing spring-boot-starter-actuator spring-cloud-starter-consul-config spring-cloud-starter-consul-discovery spring-retry',
    '-max-stale=24h -v allow-dup-ip aws-iam block_query_wait consul_sd_configs dpkg-deb py-consul python3-consul2',
  ].flatMap((line) => line.split(' ')),
)
const declared = [
  settings,
  ...[failures, conditionTable, metricTable].map((table) => Object.keys(table)),
].flat()

/** `text` follows `proconsul`. */
function mistakesInCommand(text: string): readonly string[] {
  const words = (
    text.replaceAll(/'[^']*'?|"[^"]*"|\$\([^)]*\)/g, '').split(/ [|>#&;]| -- |[;)]/)[0] ?? ''
  ).split(/\s+/)
  const name = [4, 3, 2, 1].map((count) => words.slice(0, count).join(' ')).find((each) => flagsOf.has(each))
  if (name === undefined) return commands.some((each) => each.startsWith(`${words.join(' ')} `)) ? [] : [text]
  const flags = words.flatMap((word) => /^-([a-z][a-z0-9-]*)/.exec(word)?.[1] ?? [])
  return flags.filter((flag) => !flagsOf.get(name)?.includes(flag)).map((flag) => `${name} -${flag}`)
}

function exists(name: string): boolean {
  const flag = /^-([a-z][a-z0-9-]*)(?:=|$)/.exec(name)?.[1]
  if (flag !== undefined) return allFlags.has(flag)
  const isCompound = /^[a-z][a-z0-9]*(?:[._-][a-z0-9]+)+$/.test(name)
  const isFileOrHost = /\.(?:consul|json|key|nft|yaml)$/.test(name)
  if (!isCompound || isFileOrHost) return true
  if (name.startsWith('consul.')) return Object.hasOwn(metricTable, name.slice('consul.'.length))
  // Prose may name a setting without its block, or a block alone.
  if (declared.some((each) => `.${each}.`.includes(`.${name}.`))) return true
  if (!name.includes('.')) return inSources.has(name)
  // A dotted name is ours if its first part is.
  return !declared.some((each) => each.startsWith(`${name.split('.')[0]}.`))
}

function mistakesIn(page: string, prose: string): readonly string[] {
  const spans = [...prose.matchAll(/`([^`]+)`/g)].map(([, text = '']) => text)
  const typed = page
    .replaceAll('\\\n', ' ')
    .matchAll(/(?<=(?:^ *|`|\$ |\$\(|\| |until |client )proconsul )[^`\n]+/gm)
  const abbreviated = spans.filter((text) => commands.some((name) => text.startsWith(`${name} -`)))
  return [
    ...[...[...typed].map(([text]) => text), ...abbreviated].flatMap(mistakesInCommand),
    ...spans.filter((name) => !exists(name)),
  ].filter((name) => !foreign.has(name))
}

test.each(guides)('every name in %s exists', (page) => {
  expect(mistakesIn(read(page), withoutCodeBlocks(page))).toEqual([])
})

test.each([
  'proconsul kv sink a b',
  'proconsul kv get -prune a',
  'kv sync -pruen',
  '-pruen',
  'limits.kv_version',
  'skip_leave_on_interupt',
  'consul.cache.aeg',
  'raft.outcome-unkown',
  'cache-outdatde',
])('the mistake in `%s` would be found', (name) => {
  expect(mistakesIn(`\`${name}\``, `\`${name}\``)).toHaveLength(1)
})
