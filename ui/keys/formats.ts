/** Detects, validates and formats the configuration formats of key values. */
import type * as Yaml from 'yaml'
import { bytesOf } from '../../src/key-plan/content.ts'
import { checkSyntax, formatOf as formatByName } from '../../src/key-plan/syntax.ts'
import type { TextWith } from '../texts/types.ts'
import { tidyYaml } from './yaml-layout.ts'

export type Format = 'json' | 'jsonc' | 'yaml' | 'toml' | 'xml' | 'hcl'

export interface Fault {
  readonly line: number
  readonly problem: TextWith<'found'>
  /** The text at that place. */
  readonly found: string
}

export const formats: Readonly<Record<Format, string>> = {
  json: 'JSON',
  jsonc: 'JSONC',
  yaml: 'YAML',
  toml: 'TOML',
  xml: 'XML',
  hcl: 'HCL',
}

/** Detects the format from the key name, or else from the start of the text. */
export function formatOf(key: string, text: string): Format | undefined {
  const named = formatByName(key)
  if (named !== 'none') return named
  if (/\.(?:hcl|nomad|tf)$/i.test(key)) return 'hcl'
  if (/\.ini$/i.test(key) || section.test(text)) return undefined
  if (/^\s*[{[]/.test(text)) return 'json'
  // Spring Cloud Consul keeps YAML or properties in `config/NAME/data`.
  const firstLine = /^[^#\s].*/m.exec(text)?.[0] ?? ''
  return key.endsWith('/data') && /^(?:---|[\w.-]+:)(?:\s|$)/.test(firstLine) ? 'yaml' : undefined
}

/** The first line of INI or TOML. */
const section = /^\s*\[\[?(?!(?:true|false|null)\])[a-z_][^\n,[\]]*\]\]?[ \t]*(?:[#;\r\n]|$)/i

/** Keyed by the code of a fault, or that of its parser. */
const problems: Readonly<Record<string, Fault['problem']>> = {
  BAD_INDENT: 'badIndentation',
  TAB_AS_INDENT: 'tabAsIndentation',
  'duplicate-name': 'repeatedName',
  'needs-jsonc': 'needsJsonc',
  'too-deep': 'nestedTooDeeply',
  MISSING_CHAR: 'missingCharacter',
  BLOCK_AS_IMPLICIT_KEY: 'badNesting',
  MULTILINE_IMPLICIT_KEY: 'badNesting',
}

/** Resolves with the first fault. */
export async function faultIn(format: Format, text: string): Promise<Fault | undefined> {
  if (text.trim() === '') return undefined
  if (format === 'hcl') return faultInHcl(text)
  const fault = await checkSyntax(bytesOf(text), format)
  if (!fault) return undefined
  const { code, line = 1, column = 1, detail = '' } = fault
  const lines = text
    .replace(/^\uFEFF/, '')
    .trimEnd()
    .split(/\r\n?|\n/)
  const rest = lines
    .slice(line - 1)
    .join('\n')
    .slice(column - 1)
  const found = /[^\s{}[\],:]{1,40}|\S/.exec(rest)?.[0] ?? ''
  // These parsers may point to the start of what is wrong, such as an element that is never closed.
  const usual = format === 'toml' || format === 'xml' ? 'errorNear' : 'unexpected'
  const problem = problems[code] ?? problems[detail.replace('YAML: ', '')] ?? (found ? usual : 'endsEarly')
  return { line: Math.min(line, lines.length), problem, found }
}

export const canTidy = (format: Format): boolean => format === 'json' || format === 'yaml' || format === 'hcl'

/** The same content with regular indentation; undefined if the text is invalid, or its content would change. */
export async function tidied(format: Format, text: string): Promise<string | undefined> {
  if (!canTidy(format) || (await faultIn(format, text))) return undefined
  if (format === 'json') return tidyJson(text)
  return format === 'hcl' ? tidyHcl(text) : tidyYaml(await yaml(), text)
}

/** Loaded only for keys in this format. */
function yaml(): Promise<typeof Yaml> {
  return import('yaml')
}

/** Changes only the space between tokens, so numbers and the order of members stay as they are. */
function tidyJson(text: string): string {
  let depth = 0
  let tidy = /^\uFEFF/.exec(text)?.[0] ?? ''
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? []
  const newLine = () => `\n${'  '.repeat(depth)}`
  for (const [place, token] of tokens.entries()) {
    const isEmpty = '{['.includes(tokens[place - 1] ?? ' ')
    if ('}]'.includes(token)) {
      depth--
      tidy += isEmpty ? token : newLine() + token
    } else {
      if (isEmpty || tokens[place - 1] === ',') tidy += newLine()
      tidy += token === ':' ? ': ' : token
      if ('{['.includes(token)) depth++
    }
  }
  return `${tidy}\n`
}

const closing: Readonly<Record<string, string>> = { '{': '}', '[': ']', '(': ')' }
const isClosing = (token: string): boolean => /^[}\])]$/.test(token)
/** Comments, strings, heredocs, brackets and line ends. Of one that is never closed, only the start, and nothing after it. */
function* hclTokensIn(text: string): Generator<string> {
  const next = /#.*|\/\/.*|\/\*|<<(?:-?([\p{L}\d_][\p{L}\d_-]*)\n)?|["{}[\]()\n]/gu
  for (let found = next.exec(text); found; found = next.exec(text)) {
    const { 0: start, 1: marker, index } = found
    const from = next.lastIndex
    const end = marker
      ? heredocEnd(text, from, marker)
      : start === '"'
        ? stringEnd(text, from)
        : start === '/*'
          ? commentEnd(text, from)
          : from
    if (end === undefined) return yield start.startsWith('<<') ? '<<' : start
    yield text.slice(index, (next.lastIndex = end))
  }
}

function commentEnd(text: string, from: number): number | undefined {
  const at = text.indexOf('*/', from)
  return at < 0 ? undefined : at + 2
}

function stringEnd(text: string, from: number): number | undefined {
  for (let at = from; at < text.length && text[at] !== '\n'; at += text[at] === '\\' ? 2 : 1)
    if (text[at] === '"') return at + 1
  return undefined
}

function heredocEnd(text: string, from: number, marker: string): number | undefined {
  for (let at = from; at < text.length;) {
    const end = text.indexOf('\n', at) < 0 ? text.length : text.indexOf('\n', at)
    if (text.slice(at, end).trim() === marker) return end
    at = end + 1
  }
  return undefined
}

/** Checks only the structure, because applications accept different dialects. */
function faultInHcl(text: string): Fault | undefined {
  const open: { open: string; line: number }[] = []
  let line = 1
  for (const token of hclTokensIn(text)) {
    if (token === '"' || token === '<<' || token === '/*') return unmatched(line, token)
    if (token in closing) open.push({ open: token, line })
    else if (isClosing(token) && closing[open.pop()?.open ?? ''] !== token) return unmatched(line, token)
    line += token.split('\n').length - 1
  }
  const last = open.pop()
  return last && unmatched(last.line, last.open)
}

const unmatched = (line: number, found: string): Fault => ({ line, problem: 'unmatched', found })

/** Indents lines by the brackets around them. */
function tidyHcl(text: string): string {
  const lines = text.split('\n')
  const deeper = lines.map(() => 0)
  /** Lines that begin within a token, such as a heredoc. */
  const fixed: Set<number> = new Set()
  let line = 0
  for (const token of hclTokensIn(text)) {
    const lineEnds = token.split('\n').length - 1
    if (token !== '\n') for (let next = 1; next <= lineEnds; next++) fixed.add(line + next)
    if (token in closing) deeper[line] = (deeper[line] ?? 0) + 1
    if (isClosing(token)) deeper[line] = (deeper[line] ?? 0) - 1
    line += lineEnds
  }
  let depth = 0
  const tidy = lines.map((each, place) => {
    const closed = (/^[\s}\])]*/.exec(each)?.[0] ?? '').replaceAll(/\s/g, '').length
    const indent = '  '.repeat(Math.max(0, depth - closed))
    depth += deeper[place] ?? 0
    return fixed.has(place) ? each : (indent + each.trim()).trimEnd()
  })
  return tidy.join('\n')
}
