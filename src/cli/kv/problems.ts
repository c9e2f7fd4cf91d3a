/** The sentences for the problems of a plan. */
import { expiryRange } from '../../domain/key-expiry.ts'
import { printable } from '../../formats/printable.ts'
import type { Problem, ProblemCode } from '../../key-plan/problem.ts'
import type { Rejected } from '../../key-plan/spring/yaml-dialect.ts'
import { CliError } from '../cli-error.ts'

const skipCheck = 'skip the check with -syntax=GLOB=none'
const keepWhole = 'or leave the file out of -expand'
const springOrWhole = `use -spring for Spring's YAML, ${keepWhole}`
const wholeFiles = "or sync whole files, one for each NAME,PROFILE, for Spring's format=files"

const rejectedBySpring: Readonly<Record<Rejected, string>> = {
  tab: 'a tab here; use spaces',
  tag: 'this tag; quote a value that starts with !',
  control: 'this control character; remove it',
  escape: 'a backslash before a slash or a tab; remove it',
  nameless: 'a colon without a name; put both on one line',
  anchor: 'the name of this anchor; use letters, digits, - and _',
  unquoted: 'a ? or a leading : between brackets or braces; quote the value',
}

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
  'not-utf8': 'this is not UTF-8 text; save it as UTF-8',
  syntax: (detail) => `invalid ${detail}; correct it, or ${skipCheck}`,
  'needs-jsonc':
    'JSON has no comments or trailing commas; remove them, or allow them with -syntax=GLOB=jsonc',
  'too-deep': `it is nested too deeply; flatten it, or ${skipCheck}`,
  'duplicate-name': 'this name appears twice in its map; remove one',
  'not-a-map': `only a map can be expanded; write one, ${keepWhole}`,
  list: `a list cannot be expanded; write it as a string or a map, ${springOrWhole}`,
  null: `null cannot be expanded; remove it, ${springOrWhole}`,
  tag: `a tag cannot be expanded; remove it, ${keepWhole}`,
  'merge-key': `a merge key cannot be expanded; write out its properties, ${keepWhole}`,
  alias: `an alias cannot be expanded; write out its value, ${springOrWhole}`,
  'several-documents':
    "several documents cannot be expanded; give each its own file, or use -spring for Spring's YAML",
  'not-an-export': (syntax) =>
    `${syntax && `invalid ${syntax}; `}expected the JSON of kv export, such as [{"key": "a", "flags": 0, "value": "aGk="}]`,
  'bad-entry': (member) => `"${member}" of this entry must be ${expectedMembers[member]}`,
  'lfs-pointer': 'this is a Git LFS pointer, not the file; run git lfs pull, or leave it out with -exclude',
  'missing-submodule':
    'this submodule of .gitmodules is not checked out, and -prune would delete its keys; run git submodule update --init --recursive, or leave it out with -exclude',
  'slash-in-name': `Spring would read the slashes in this name as dots; rename it, ${wholeFiles}`,
  'empty-list': (item) =>
    `keys cannot express an empty list of objects, such as the list of ${item}; remove it, ${wholeFiles}`,
  condition:
    'keys can depend on one plain profile, but not on this condition; list the profiles that it means, or give each its own file',
  'legacy-profile': 'Spring Boot 3 rejects spring.profiles; write spring.config.activate.on-profile',
  'unclear-profile': (profile) =>
    `the name may end with a profile; if so, add -profiles=${profile}, and otherwise -profiles=''`,
  'document-order': 'keys cannot express how this overrides an earlier document; remove one of the two',
  'set-twice': (detail) => `it sets ${detail}; remove one of the two`,
  'too-many-properties': `it expands to too many properties; use fewer aliases, ${wholeFiles}`,
  'unclear-separator': 'beside a comment, Spring may not take this line for a separator; move the comment',
  'not-latin1':
    'Spring reads .properties as Latin-1, and would garble this UTF-8; write \\uXXXX, or use YAML',
  'list-shorthand': 'a name that ends with [] cannot be expanded; write name[0], name[1] and so on',
  'bad-escape': 'Spring rejects or misreads a backslash in this line; remove it, or write \\\\',
  'conflict-marker': 'this looks like the marker of a merge conflict; resolve the conflict',
  'not-for-spring': (kind) =>
    `Spring's parser rejects ${rejectedBySpring[kind as Rejected]}, or ${skipCheck}`,
  'duplicate-setting':
    'this name appears twice, ignoring case, and .NET rejects duplicate settings; remove one',
  'empty-file': 'this empty file would erase what is stored; restore it, or delete it and use -prune',
  'no-match': 'this pattern matches nothing; correct or remove it',
  'not-expanded': 'this file matches -expand, but stays whole; add -spring to expand it',
  'empty-property':
    'Spring takes an empty key for absent, and uses its default; add -spring, or remove the property',
  'other-number':
    'the key keeps this text, but Spring would convert it as a number; quote it, or add -spring',
  'profile-in-name':
    'Spring reads a profile from NAME,PROFILE, not NAME-PROFILE; add -spring, or rename the file',
  'ignored-in-keys': (name) => `${name} has no effect in a key; set it in the application itself`,
  'leftover-item': 'Spring would still read this key as part of a list that no longer has it; add -prune',
  'merged-documents':
    'Spring merges all documents of a key, whatever their conditions, so one profile would get the settings of another; give each profile its own file, with NAME,PROFILE in place of NAME',
  'other-rank': (key) =>
    `among files this one wins, but among keys ${key} would override it; move the value that should win to the application's own file for that profile, NAME-PROFILE`,
  'application-in-folder': (folder) =>
    `the application ${folder} would get these properties with "application." before their names; move the file up and name it after the application, or sync ${folder}/ by itself if it is a prefix of Spring`,
  'excludes-both': (names) =>
    `this pattern matches both ${names}; start it with / for a file, or write the property's whole key`,
  'excludes-some-profiles': (key) =>
    `this pattern spares a setting in only some profiles, and not ${key}; exclude that too, as in NAME*/db/password`,
}

const shownMax = 20

export function describeProblems(problems: readonly Problem[], label = ''): string[] {
  const lines = problems.slice(0, shownMax).map(({ code, name, line, column, detail = '' }) => {
    const sentence = sentences[code]
    const place = [name, line, column].filter(Boolean).join(':')
    return printable(`${label}${place}: ${typeof sentence === 'string' ? sentence : sentence(detail)}`)
  })
  return problems.length > shownMax ? [...lines, `… and ${problems.length - shownMax} more.`] : lines
}

export function refusalOf(problems: readonly Problem[], conclusion = 'Nothing was written.'): CliError {
  return new CliError([...describeProblems(problems, 'Error! '), conclusion].join('\n'))
}
