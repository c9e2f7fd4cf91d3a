/** Syntax highlighting for configuration. */
import type { ComponentChildren } from 'preact'
import { useMemo } from 'preact/hooks'
import type { Format } from './formats.ts'

/** In characters; longer texts have no colours. */
export const colouredMax = 100_000
/** Some patterns take quadratic time, so longer lines have none either. */
const colouredLineMax = 1_000

const string = String.raw`"(?:[^"\\]|\\.)*"?`
const literal = String.raw`\b(?:true|false|null|-?\d[\d.]*(?:[eE][+-]?\d+)?)\b`
/** The groups are comments, names, strings, and numbers and other literals. */
const patterns: Readonly<Record<Format, RegExp>> = {
  json: new RegExp(`(\\0)|(${string}(?=\\s*:))|(${string})|(${literal})`, 'g'),
  jsonc: new RegExp(`(//.*|/\\*.*?(?:\\*/|$))|(${string}(?=\\s*:))|(${string})|(${literal})`, 'g'),
  toml: new RegExp(`(#.*)|(^\\[.*\\]|^\\s*[\\w.-]+(?=\\s*=))|(${string}|'[^']*'?)|(${literal})`, 'g'),
  xml: /(<!--.*?(?:-->|$))|(<[/?]?[\w:.-]+|[/?]?>)|((?<==)"[^"]*"?)/g,
  yaml: new RegExp(
    `((?<=^|\\s)#.*)|((?<=^[\\s-]*)[^\\s#"'{[-][^:#]*(?=:(?:\\s|$))|(?<=^[\\s-]*)${string}(?=:))|(${string}|'[^']*'?)|(${literal})`,
    'g',
  ),
  hcl: new RegExp(
    `(#.*|//.*|/\\*.*)|((?<![\\w-])[\\w-]+(?=\\s*(?:=(?!=)|["{])))|(${string})|(${literal})`,
    'g',
  ),
}
const kinds = ['comment', 'name', 'string', 'literal']

/** Unchanged lines keep their elements, which Preact then skips. So long texts stay fast to edit. */
export function CodeLines({ text, format }: { text: string; format: Format | undefined }): ComponentChildren {
  const cache = useMemo(() => new Map<string, ComponentChildren>(), [format])
  if (!format || text.length > colouredMax) return text
  const lines = text.split('\n')
  if (cache.size > 2 * lines.length) cache.clear()
  return lines.map((line) => cache.getOrInsertComputed(line, () => highlighted(line, patterns[format])))
}

function highlighted(line: string, pattern: RegExp): ComponentChildren {
  const parts = []
  let from = 0
  for (const match of line.length > colouredLineMax ? [] : line.matchAll(pattern)) {
    const kind = kinds[match.slice(1).findIndex((group) => group !== undefined)]
    parts.push(line.slice(from, match.index), <i class={`code-${kind}`}>{match[0]}</i>)
    from = match.index + match[0].length
  }
  return <span class="line">{[...parts, `${line.slice(from)}\n`]}</span>
}
