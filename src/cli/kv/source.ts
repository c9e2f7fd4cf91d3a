/** Reads the SOURCE of `kv diff` and `kv sync`: a directory, an export, or another prefix. */
import { createReadStream, statSync } from 'node:fs'
import { relative, resolve } from 'node:path'
import { namespaceFault } from '../../domain/namespace.ts'
import type { FlagTable } from '../../config/flags.ts'
import { countEntries, readExport } from '../../key-plan/export-file.ts'
import type { SourceEntry } from '../../key-plan/plan.ts'
import type { AgentApi } from '../agent-api.ts'
import { readUpTo } from '../bounded-input.ts'
import { lfsPointers } from './checkout.ts'
import { readDirectory, reading, unreadable, type RawSource } from './directory.ts'
import type { Matcher } from './globs.ts'
import { checkSize, sideBytesMax, sideKeysMax } from './limits.ts'
import { refusalOf } from './problems.ts'
import { prefixOf, refusal, type KeyCall } from './report.ts'
import { listKeys } from './requests.ts'

export const sourceFlags = {
  'source-prefix': {
    kind: 'text',
    value: 'PREFIX',
    help: 'Where the keys of an export lie (default: PREFIX)',
  },
  'source-datacenter': {
    kind: 'text',
    value: 'NAME',
    help: "Datacenter of a kv: source (default: the target's)",
  },
  'source-namespace': {
    kind: 'text',
    value: 'NAME',
    help: "Namespace of a kv: source (default: the target's)",
  },
} as const satisfies FlagTable

type SourceCall = KeyCall<typeof sourceFlags>

export function kindOf(source: string): 'export' | 'prefix' | 'directory' {
  return source === '-' || source.startsWith('@')
    ? 'export'
    : source.startsWith('kv:')
      ? 'prefix'
      : 'directory'
}

/** The ways to write the folder that the names of a source are relative to. */
export function rootsOf(source: string, sourcePrefix = ''): string[] {
  if (kindOf(source) === 'directory') return [source, resolve(source), relative('.', source)]
  const prefix = kindOf(source) === 'prefix' ? source.slice(3) : sourcePrefix
  return [prefix, prefix.replace(/^\//, '')]
}

export async function readSource(
  call: SourceCall,
  source: string,
  target: string,
  isExcluded: Matcher,
): Promise<RawSource> {
  const kind = kindOf(source)
  if (call.flags['source-prefix'] !== undefined && kind !== 'export')
    throw refusal('-source-prefix needs an export as the source: @FILE or -')
  for (const flag of ['source-datacenter', 'source-namespace'] as const)
    if (call.flags[flag] !== undefined && kind !== 'prefix')
      throw refusal(`-${flag} needs a source such as kv:config/shop`)
  if (kind === 'directory') return fromDirectory(source, isExcluded)
  const all =
    kind === 'export'
      ? await fromExport(call, source, target)
      : await fromPrefix(call, prefixOf(source.slice(3)), target)
  return {
    // The empty name is the folder key of the prefix itself.
    entries: all.filter(({ name }) => name !== '' && !isExcluded(name)),
    excluded: all.map(({ name }) => name).filter(isExcluded),
  }
}

function fromDirectory(root: string, isExcluded: Matcher): RawSource {
  const source = readDirectory(root, isExcluded)
  const pointers = lfsPointers(source.entries)
  if (pointers.length > 0) throw refusalOf(pointers)
  return source
}

/** The file may be a pipe, as in `@<(…)`, whose size is not known in advance. */
function readFile(file: string): Promise<Buffer> {
  checkSize(file, 0, reading(file, () => statSync(file)).size)
  return readUpTo(createReadStream(file), sideBytesMax).catch((error: unknown) => {
    throw unreadable(file, error)
  })
}

async function fromExport(
  { flags, cli }: SourceCall,
  source: string,
  target: string,
): Promise<SourceEntry[]> {
  const prefix = flags['source-prefix'] === undefined ? target : prefixOf(flags['source-prefix'])
  const file = source === '-' ? 'standard input' : source.slice(1)
  const bytes = await (source === '-' ? cli.readInput(sideBytesMax) : readFile(file))
  checkSize(file, 0, bytes.length)
  checkSize(file, countEntries(bytes, sideKeysMax), 0)
  const entries = await readExport(bytes)
  if (!Array.isArray(entries)) throw refusalOf([{ ...entries, name: file }])
  const outside = entries.find(({ name }) => !name.startsWith(prefix))
  if (outside)
    throw refusal(
      `${file}: the key ${outside.name} is not below ${prefix}; name the export's prefix with -source-prefix`,
    )
  return entries.map((entry) => ({
    ...entry,
    name: entry.name.slice(prefix.length),
    origin: `${file}, key ${entry.name}`,
  }))
}

async function fromPrefix(call: SourceCall, prefix: string, target: string): Promise<SourceEntry[]> {
  const dc = call.flags['source-datacenter']
  const api = sourceApi(call)
  const overlaps =
    (prefix.startsWith(target) || target.startsWith(prefix)) && api.namedNamespace === call.api.namedNamespace
  if (overlaps && (!dc || dc.toLowerCase() === (await targetDatacenter(call)).toLowerCase()))
    throw refusal(
      `${prefix || '/'} and ${target || '/'} overlap; choose separate prefixes, or another -source-datacenter or -source-namespace`,
    )
  const { keys, isFiltered } = await listKeys(api, prefix, { consistent: true, ...(dc && { dc }) })
  const hint = dc || call.flags.datacenter ? ' (a local token counts as anonymous in another datacenter)' : ''
  if (isFiltered)
    throw refusal(
      `ACLs may hide keys of the source ${prefix || '/'}; use a token that can read all of it${hint}`,
    )
  return keys.map((each) => ({ ...each, name: each.key.slice(prefix.length), origin: each.key }))
}

function sourceApi({ flags: { 'source-namespace': name }, api }: SourceCall): AgentApi {
  if (name === undefined) return api
  const fault = namespaceFault(name)
  if (fault) throw refusal(`-source-namespace: ${fault}`)
  // A forgotten flag would promote into `default`, which is often production.
  if (api.namedNamespace === undefined)
    throw refusal('With -source-namespace, also name the target, such as -namespace=default')
  return api.withNamespace(name)
}

async function targetDatacenter({ flags, api }: SourceCall): Promise<string> {
  if (flags.datacenter) return flags.datacenter
  const { status, json } = await api.send('GET /v1/agent/self', { accept: 403 })
  if (status === 403)
    throw refusal("The token may not read the agent's datacenter; name the target's with -datacenter")
  return json().Config.Datacenter
}
