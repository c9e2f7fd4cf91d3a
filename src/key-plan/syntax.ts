/** Checks the syntax of values. Each parser is loaded at its first use. */
import { leadingText } from '../formats/text.ts'
import { faultAt, type Fault } from './problem.ts'

export const formats = ['json', 'jsonc', 'yaml', 'toml', 'xml', 'none'] as const
export type Format = (typeof formats)[number]

/** The configuration files of .NET. */
export const isAppSettings = (name: string): boolean => /(?:^|\/)appsettings[^/]*\.json$/i.test(name)

export const withLf = (text: string): string => text.replaceAll(/\r\n?/g, '\n')

export function formatOf(name: string): Format {
  if (isAppSettings(name)) return 'jsonc'
  const extension = /\.(\w+)$/.exec(name)?.[1]?.toLowerCase()
  return extension === 'yml' ? 'yaml' : (formats.find((format) => format === extension) ?? 'none')
}

/** The text for a parser: without a byte-order mark, and with LF at the ends of lines. */
export function decode(bytes: Uint8Array): string | Fault {
  const { text, isWhole } = leadingText(bytes)
  if (isWhole) return withLf(text)
  return text === '' ? { code: 'not-utf8' } : faultAt('not-utf8', text, text.length)
}

/** Resolves with the first fault, if there is one. */
export async function checkSyntax(value: Uint8Array, format: Format): Promise<Fault | undefined> {
  if (format === 'none') return undefined
  const text = decode(value)
  return typeof text === 'string' ? checkText(text, format).catch(asTooDeep) : text
}

/** The parsers are recursive. Firefox has its own name for a stack overflow. */
export function asTooDeep(error: Error): Fault {
  if (error instanceof RangeError || error.name === 'InternalError') return { code: 'too-deep' }
  throw error
}

async function checkText(text: string, format: Exclude<Format, 'none'>): Promise<Fault | undefined> {
  if (format === 'yaml') return (await import('./yaml.ts')).checkYaml(text)
  if (format === 'toml') return checkToml(text)
  if (format === 'xml') return checkXml(text)
  return (await import('./json.ts')).checkJson(text, format)
}

async function checkToml(text: string): Promise<Fault | undefined> {
  const { parse, TomlError } = await import('smol-toml')
  try {
    return void parse(text, { integersAsBigInt: true })
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    return { code: 'syntax', line: error.line, column: error.column, detail: 'TOML' }
  }
}

async function checkXml(text: string): Promise<Fault | undefined> {
  const { parseXml, XmlError } = await import('@rgrove/parse-xml')
  try {
    // The parser does not read the entities that a document type declares.
    return void parseXml(text, { ignoreUndefinedEntities: text.includes('<!DOCTYPE') })
  } catch (error) {
    if (!(error instanceof XmlError)) throw error
    return { code: 'syntax', line: error.line, column: error.column, detail: 'XML' }
  }
}
