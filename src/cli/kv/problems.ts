/** The sentences for the problems of a plan. */
import { expiryRange } from '../../base/rules/key-expiry.ts'
import { printable } from '../../base/syntax/printable.ts'
import type { Problem, ProblemCode } from '../../key-plan/problem.ts'
import { CliError } from '../cli-error.ts'

const skipCheck = 'skip the check with -syntax=GLOB=none'
const keepWhole = 'or leave the file out of -expand'

const expectedMembers: Readonly<Record<string, string>> = {
  key: 'a string',
  flags: 'an unsigned 64-bit number without quotes',
  value: 'a string in base 64',
  expire: expiryRange,
}

const sentences: Readonly<Record<ProblemCode, string | ((detail: string) => string)>> = {
  'bad-name':
    'the name has a control character, a backslash, or an empty, . or .. segment; rename or exclude it',
  collision: (other) => `it gives the same key as ${other}; rename or exclude one of them`,
  'empty-source':
    'the source has no keys to copy; check its name and -exclude, or use kv delete to remove keys',
  locked: 'a session holds this key; release the lock, or leave the key out with -exclude',
  expiring: 'this key expires, and would become permanent; delete it, or leave it out with -exclude',
  'not-utf8': 'this is not UTF-8 text, perhaps Latin-1 or Windows-1252; save it as UTF-8',
  utf16: 'this is UTF-16 text; save it as UTF-8',
  syntax: (detail) => `invalid ${detail}; correct it, or ${skipCheck}`,
  'needs-jsonc':
    'JSON has no comments or trailing commas; remove them, or allow them with -syntax=GLOB=jsonc',
  'too-deep': `it is nested too deeply; flatten it, or ${skipCheck}`,
  'duplicate-name': 'this name appears twice in its map; remove one',
  'not-a-map': `only a map can be expanded; write one, ${keepWhole}`,
  list: `a list cannot be expanded; write it as a string or a map, ${keepWhole}`,
  null: `null cannot be expanded; write "" for an empty value, ${keepWhole}`,
  tag: `a tag cannot be expanded; remove it, ${keepWhole}`,
  'merge-key': `a merge key cannot be expanded; write out its properties, ${keepWhole}`,
  alias: `an alias cannot be expanded; write out its value, ${keepWhole}`,
  'several-documents': `several documents cannot be expanded; give each its own file, ${keepWhole}`,
  'not-an-export': (syntax) =>
    `${syntax && `invalid ${syntax}; `}expected the JSON of kv export, such as [{"key": "a", "flags": 0, "value": "aGk="}]`,
  'bad-entry': (member) => `"${member}" of this entry must be ${expectedMembers[member]}`,
}

const shownMax = 20

export function refusalOf(problems: readonly Problem[]): CliError {
  const lines = problems.slice(0, shownMax).map(({ code, name, line, column, detail = '' }) => {
    const sentence = sentences[code]
    const place = [name, line, column].filter(Boolean).join(':')
    return printable(`Error! ${place}: ${typeof sentence === 'string' ? sentence : sentence(detail)}`)
  })
  if (problems.length > shownMax) lines.push(`… and ${problems.length - shownMax} more.`)
  return new CliError([...lines, 'Nothing was written.'].join('\n'))
}
