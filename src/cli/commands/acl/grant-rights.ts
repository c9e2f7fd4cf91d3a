/** The rights that the flags of `acl grant` ask for, and how it words them. */
import type { Right } from '../../../access/added-rules.ts'
import { readPolicy } from '../../../access/read-policy.ts'
import { isPlain, namedResources, plainResources, quoted } from '../../../access/rule.ts'
import { fillIn, policyTemplate, type PolicyTemplate } from '../../../access/templates.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'

export const rightFlags = {
  'read-keys': { kind: 'list', value: 'PREFIX', help: 'Read the keys below this prefix; can be repeated' },
  'write-keys': { kind: 'list', value: 'PREFIX', help: 'Read and write them; can be repeated' },
  spring: { kind: 'boolean', help: "Read Spring Cloud's shared keys, config/application/ and its profiles" },
  lock: { kind: 'list', value: 'PREFIX', help: 'Take locks below this prefix; can be repeated' },
  'lock-nodes': {
    kind: 'list',
    value: 'PREFIX',
    help: 'Use sessions only on nodes whose names begin with this (default: all); can be repeated',
  },
  allow: {
    kind: 'list',
    value: 'RESOURCE:ACCESS:NAME',
    help: 'Any one right, e.g. key:read:flags/beta or service_prefix:write:shop-; can be repeated',
  },
} as const satisfies FlagTable

type Resource = Right['resource']
type Access = Right['level']
type Flags = FlagValues<typeof rightFlags>

/** Rights with the words that announce them. */
export interface Group {
  readonly verb: string
  readonly names: string
  readonly rights: readonly Right[]
}

const plainly = (name: string): string => (/^[!-~]+$/.test(name) ? name : quoted(name))

function below(verb: string, resource: Resource, level: Access, prefixes: readonly string[] = []): Group {
  const rights = prefixes.map((name) => ({ resource, name, isPrefix: true, level }))
  return { verb, names: prefixes.map((name) => (name === '' ? 'all' : plainly(name))).join('  '), rights }
}

/** The comma covers Spring's profiles. Without it and the slash, `config/shop` would include `config/shop-admin/`. */
const keysOf = (name: string): readonly string[] => [`config/${name}/`, `config/${name},`]

/** What every application gets when its policy is created. */
export function basicGroups(name: string): readonly Group[] {
  const template = policyTemplate('builtin/service') as PolicyTemplate
  const rights = readPolicy(fillIn(template, name), 'request').rules.filter(
    (rule) => !rule.isImplied,
  ) as Right[]
  const [writes, reads] = [rights.filter((each) => !each.isPrefix), rights.filter((each) => each.isPrefix)]
  return [
    { verb: 'register', names: writes.map((each) => each.name).join(', '), rights: writes },
    { verb: 'discover', names: 'all services and nodes', rights: reads },
    below('read keys', 'key', 'read', keysOf(name)),
  ]
}

export function flagGroups(flags: Flags): readonly Group[] {
  const { lock, 'lock-nodes': nodes } = flags
  if (nodes && !lock) throw new CliError('-lock-nodes limits the sessions of -lock; pass that too')
  return [
    below('read keys', 'key', 'read', [
      ...(flags.spring ? keysOf('application') : []),
      ...(flags['read-keys'] ?? []),
    ]),
    below('write keys', 'key', 'write', flags['write-keys']),
    below('lock', 'key', 'write', lock),
    below('use sessions on nodes', 'session', 'write', lock && (nodes ?? [''])),
    ...(flags.allow ?? []).map(allowGroup),
  ].filter(({ rights }) => rights.length > 0)
}

export function warningsFor(flags: Flags): readonly string[] {
  const prefixes = [flags['read-keys'], flags['write-keys'], flags.lock].flatMap((each) => each ?? [])
  const open = prefixes.filter((prefix) => !prefix.endsWith('/'))
  return open.map((prefix) =>
    prefix === ''
      ? 'an empty prefix covers all keys'
      : `${quoted(prefix)} does not end in /, so it also covers keys such as ${quoted(`${prefix}-admin/a`)}`,
  )
}

const resources: readonly Resource[] = [...namedResources, 'intention', ...plainResources]

function allowGroup(typed: string): Group {
  const invalid = (reason: string): Error => new CliError(`Invalid -allow=${plainly(typed)}: ${reason}`)
  const [, kind, suffix, access, given] = /^([a-z]+)(_prefix)?:([a-z]+)(?::([^]*))?$/.exec(typed) ?? []
  if (kind === undefined) throw invalid('expected RESOURCE:ACCESS:NAME, such as key:read:flags/beta')
  const resource = resources.find((each) => each === kind)
  if (!resource) throw invalid(`the resource must be one of ${resources.join(', ')}`)
  const levels: readonly Access[] = resource === 'key' ? ['read', 'list', 'write'] : ['read', 'write']
  const level = levels.find((each) => each === access)
  if (!level) throw invalid(`the access must be one of ${levels.join(', ')}`)
  if (isPlain(resource) && (suffix || given))
    throw invalid(`${resource} has no names; use ${resource}:${level}`)
  if (!isPlain(resource) && given === undefined)
    throw invalid(`add a name; ${resource}_prefix:${level}: covers all`)
  const name = given?.startsWith('"') ? unquoted(given) : (given ?? '')
  if (name === undefined) throw invalid('a name that begins with a quote must be a JSON string')
  const isPrefix = suffix !== undefined
  const some = isPrefix ? `all that begin with ${plainly(name)}` : plainly(name)
  const names = isPlain(resource) ? '' : isPrefix && name === '' ? 'all' : some
  return { verb: `${level} ${resource}`, names, rights: [{ resource, name, isPrefix, level }] }
}

function unquoted(text: string): string | undefined {
  try {
    return JSON.parse(text) as string
  } catch {
    return undefined
  }
}
