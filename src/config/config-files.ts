/** Finds and reads configuration files in JSON and HCL, which have different file names. */
import { readFileSync, readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { parseJson } from '../formats/json.ts'
import { decodeText } from '../formats/text.ts'
import type { Choices } from './choices.ts'
import { buildHcl, parseHcl } from '../formats/hcl.ts'
import { buildJson, keepMembers } from '../formats/members.ts'
import { overriddenIn } from './overridden.ts'
import { isObject, type Block } from './values.ts'

export type Format = 'json' | 'hcl'

/** What was read from pipes, by path. They are empty the second time, which would pass for a file without settings. */
export type Pipes = Map<string, Buffer>

/** Reads files, and the files in directories in alphabetical order, into `choices`. `format` overrides the file extension. */
export function readConfigFiles(
  paths: readonly string[],
  choices: Choices,
  format?: Format,
  pipes: Pipes = new Map(),
): void {
  for (const path of paths) {
    attempt(path, choices, () => {
      if (statSync(path).isDirectory()) readFolder(path, choices, format, pipes)
      else readConfigFile(path, choices, format ?? formatOf(path), pipes)
    })
  }
}

/** An unreadable file is reported, and the others are still read. */
function attempt(path: string, choices: Choices, read: () => void): void {
  try {
    read()
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const reason = code === 'ENOENT' ? `open ${path}: no such file or directory` : message
    choices.problems.push(`config: Open failed on ${path}. ${reason}`)
  }
}

function formatOf(path: string): Format | undefined {
  return /\.(json|hcl)$/.exec(path)?.[1] as Format | undefined
}

function readFolder(folder: string, choices: Choices, format: Format | undefined, pipes: Pipes): void {
  for (const name of readdirSync(folder).toSorted()) {
    const path = join(folder, name)
    const own = format ?? formatOf(path)
    attempt(path, choices, () => {
      // Emacs marks a file that is being edited with a dangling link of this name.
      if (name.startsWith('.#') || statSync(path).isDirectory()) return
      if (own) readConfigFile(path, choices, own, pipes)
      else {
        const rule = 'extension must be .hcl or .json, or config format must be set'
        choices.warnings.push(`skipping file ${path}, ${rule}`)
      }
    })
  }
}

function readConfigFile(path: string, choices: Choices, format: Format | undefined, pipes: Pipes): void {
  if (format) takeText(contentOf(path, pipes), { choices, name: path, format })
  else
    choices.problems.push(`config: ${path}: the name must end in .hcl or .json; otherwise set -config-format`)
}

function contentOf(path: string, pipes: Pipes): Buffer {
  const content = pipes.get(path) ?? readFileSync(path)
  if (path.startsWith('/dev/') || !statSync(path).isFile()) pipes.set(path, content)
  return content
}

interface Source {
  readonly choices: Choices
  /** For error messages. */
  readonly name: string
  readonly format: Format
}

/** Adds the settings in the text of a file. */
export function takeText(content: string | Uint8Array, { choices, name, format }: Source): void {
  try {
    const text = typeof content === 'string' ? content : decodeText(content)
    choices.takeFile(name, parse(text, format))
    for (const path of overriddenPaths(text, format, choices)) {
      choices.warnings.push(
        `${name}: ${path} is set more than once, and only the last value is used; write it once`,
      )
    }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    choices.problems.push(`failed to parse ${name}: ${error.message}`)
    choices.isIncomplete = true
  }
}

/** Deeper than any real configuration, and far from a stack overflow. */
const depthMax = 100

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false
  return levels === 0 || Object.values(value).some((inner) => isDeeper(inner, levels - 1))
}

function parse(text: string, format: Format): Block {
  if (text.trim() === '') return {}
  if (isHcl(text, format)) return parseHcl(text)
  const json = parseJson(text)
  if (isDeeper(json, depthMax)) throw new SyntaxError(`this is nested more than ${depthMax} levels deep`)
  if (isObject(json)) return json
  throw new SyntaxError('expected an object such as {"server": true}')
}

/** An object in braces cannot be HCL; Consul reads it as JSON. */
function isHcl(text: string, format: Format): boolean {
  return format === 'hcl' && !/^\s*\{/.test(text)
}

/** Consul drops such values silently. Merging them instead would change what existing files mean. */
function overriddenPaths(text: string, format: Format, { schema }: Choices): ReadonlySet<string> {
  const joinsRepeats = isHcl(text, format)
  const members = (joinsRepeats ? buildHcl : buildJson)(text, keepMembers)
  return new Set(overriddenIn(members, { joinsRepeats, isSection: (path) => schema.blocks.has(path) }))
}
