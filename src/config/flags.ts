/** Parses flags like Go programs: one or two dashes, `=` or a space, all before the first argument. */
import { nearest } from '../formats/nearest.ts'
import { combine, expected, readText, type Kind, type Value, type ValueOf } from './values.ts'

export interface Flag {
  readonly kind: Kind
  /** One sentence without a full stop. Ends with the default if it is worth knowing. */
  readonly help: string
  /** Placeholder for the value in help texts, e.g. `ADDRESS`. */
  readonly value?: string
  /** The key of its value, if not the name of the flag. Several flags may share one. */
  readonly key?: string
}

/** Flags by name, without dashes. */
export type FlagTable = Readonly<Record<string, Flag>>

export type FlagValues<F extends FlagTable> = { readonly [Name in keyof F]?: ValueOf[F[Name]['kind']] }

export interface ParsedFlags<F extends FlagTable> {
  readonly values: FlagValues<F>
  /** The arguments after the flags. */
  readonly rest: readonly string[]
  /** `-h` or `-help` was given. */
  readonly help: boolean
  /** One sentence each, with the flag as typed. */
  readonly problems: readonly string[]
}

export function parseFlags<F extends FlagTable>(argv: readonly string[], table: F): ParsedFlags<F> {
  const values: Record<string, Value> = {}
  const problems: string[] = []
  let help = false
  let at = 0
  for (; at < argv.length; at++) {
    const word = /^--?([^-=][^=]*)(?:=([^]*))?$/.exec(argv[at] as string)
    if (!word) break
    const name = word[1] as string
    const flag = Object.hasOwn(table, name) ? table[name] : undefined
    if (!flag) {
      if (name === 'h' || name === 'help') help = true
      else problems.push(unknownFlag(name, table))
      if (word[2] === undefined && !(argv[at + 1] ?? '-').startsWith('-')) at++ // its value, most likely
      continue
    }
    const key = flag.key ?? name
    const text = word[2] ?? (flag.kind === 'boolean' ? 'true' : argv[++at])
    const value = text === undefined ? undefined : readText(flag.kind, text)
    if (value !== undefined) values[key] = combine(flag.kind, values[key], value)
    else if (text === undefined) problems.push(`-${name}: missing value; expected ${expected[flag.kind]}`)
    else problems.push(`-${name}=${text}: expected ${expected[flag.kind]}`)
  }
  if (argv[at] === '--') at++
  return { values: values as FlagValues<F>, rest: argv.slice(at), help, problems }
}

function unknownFlag(name: string, table: FlagTable): string {
  const meant = nearest(name, Object.keys(table))
  return `flag provided but not defined: -${name}${meant === undefined ? '' : `; did you mean -${meant}?`}`
}
