/** Reads config entries from files. The agent decodes them, so that Consul's own kinds reach Consul unchanged. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { ConfigEntry } from '../../../../sdk/src/gen/api.ts'
import { parseExact } from '../../../formats/exact-json.ts'
import { parseHcl } from '../../../formats/hcl.ts'
import { parseJson } from '../../../formats/json.ts'
import { withoutTrailingCommas } from '../../../formats/members.ts'
import { decodeText } from '../../../formats/text.ts'
import { memberOf } from '../../../features/mesh/entries/decode.ts'
import { CliError } from '../../cli-error.ts'
import type { CliEnvironment } from '../../environment.ts'

export interface EntryName {
  readonly kind: string
  readonly name: string
}

export interface EntryFile extends EntryName {
  /** The agent validates it. */
  readonly json: ConfigEntry
}

const onlyNames: Readonly<Record<string, string>> = { mesh: 'mesh', 'proxy-defaults': 'global' }

/** `-` is standard input. A directory stands for the `.hcl` and `.json` files in it. */
export async function readEntryFiles(
  places: readonly string[],
  cli: CliEnvironment,
): Promise<readonly EntryFile[]> {
  const entries: EntryFile[] = []
  for (const file of places.flatMap(filesAt)) {
    const bytes = await loadFile(file, cli)
    entries.push(entryIn(bytes, file === '-' ? 'standard input' : file))
  }
  return entries
}

export async function loadFile(file: string, cli: CliEnvironment): Promise<Buffer> {
  return file === '-' ? cli.readInput() : loading(() => readFileSync(file))
}

function filesAt(place: string): readonly string[] {
  if (place === '-' || !loading(() => statSync(place)).isDirectory()) return [place]
  const names = loading(() => readdirSync(place)).filter((name) => /^[^.].*\.(?:hcl|json)$/i.test(name))
  if (names.length === 0)
    throw new CliError(`Failed to load data: the directory ${place} has no .hcl or .json files`)
  return names.toSorted().map((name) => join(place, name))
}

function loading<T>(load: () => T): T {
  try {
    return load()
  } catch (error) {
    throw new CliError(`Failed to load data: ${(error as Error).message}`)
  }
}

/** HCL or JSON. */
export function parseDocument(bytes: Buffer): unknown {
  const text = decodeText(bytes)
  return /^\s*[{[]/.test(text)
    ? parseJson(withoutTrailingCommas(text), parseExact)
    : parseHcl(text, { refusesRepeats: true })
}

function entryIn(bytes: Buffer, source: string): EntryFile {
  try {
    const json = parseDocument(bytes)
    const [kind, name] = [memberOf(json, 'kind'), memberOf(json, 'name')]
    if (typeof kind !== 'string') throw new SyntaxError('it must be one entry, with a Kind at the top level')
    const given = typeof name === 'string' || typeof name === 'number' ? String(name) : ''
    return {
      kind,
      name: given || (Object.hasOwn(onlyNames, kind) ? (onlyNames[kind] as string) : ''),
      json: json as ConfigEntry,
    }
  } catch (error) {
    throw new CliError(`Failed to decode config entry input: ${source}: ${(error as Error).message}`)
  }
}
