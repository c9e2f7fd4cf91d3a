/** Reads the definition of a namespace from flags or a file. */
import type { Sent } from '../../../../sdk/src/transport/request.ts'
import type { Link, NamespaceInput } from '../../../../sdk/src/gen/api.ts'
import { isObject } from '../../../config/values.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { CliError } from '../../cli-error.ts'
import { parseDocument } from '../config/files.ts'
import { splitPair } from '../services.ts'

const refused = 'Only for Consul Enterprise; give tokens a policy with a namespace block instead'

export const definitionFlags = {
  name: { kind: 'text', value: 'NAME', help: 'Name of the namespace: lower-case letters, digits and dashes' },
  description: { kind: 'text', value: 'TEXT', help: 'What it is for' },
  meta: { kind: 'list', value: 'KEY=VALUE', help: 'Metadata; can be repeated' },
  'max-bytes': {
    kind: 'text',
    value: 'SIZE',
    help: "Limit of its data, in bytes or such as 64MiB; 0 is a quarter of the cluster's quota",
  },
  production: {
    kind: 'boolean',
    help: 'Mark it as production, which prevents its deletion; =false removes the mark',
  },
  'default-policy-id': { kind: 'list', value: 'ID', help: refused },
  'default-policy-name': { kind: 'list', value: 'NAME', help: refused },
  'default-role-id': { kind: 'list', value: 'ID', help: refused },
  'default-role-name': { kind: 'list', value: 'NAME', help: refused },
} as const satisfies FlagTable

export const mergeFlags = {
  'merge-meta': { kind: 'boolean', help: 'Add -meta to the present metadata, instead of replacing it' },
  'merge-acls': { kind: 'boolean', help: refused },
} as const satisfies FlagTable

type Flags = FlagValues<typeof definitionFlags & typeof mergeFlags>

export function nameIn({ name }: Flags): string {
  if (!name) throw new CliError('Missing -name, such as -name=dev')
  return name
}

/** What no flag changes stays as in `present`. */
export function definitionOf(flags: Flags, present?: NamespaceInput): Sent<NamespaceInput> {
  const meta = flags.meta && Object.fromEntries(flags.meta.map((pair) => splitPair('meta', pair)))
  return {
    Name: nameIn(flags),
    Description: flags.description ?? present?.Description,
    Meta: flags['merge-meta'] ? { ...present?.Meta, ...meta } : (meta ?? present?.Meta),
    MaxBytes: flags['max-bytes'] === undefined ? undefined : bytesOf(flags['max-bytes']),
    Production: flags.production,
    ACLs: aclsOf(flags, present?.ACLs),
  }
}

function aclsOf(flags: Flags, present: NamespaceInput['ACLs']): NamespaceInput['ACLs'] {
  const linksTo = (kind: 'policy' | 'role'): Link[] => [
    ...(flags[`default-${kind}-id`] ?? []).map((ID) => ({ ID })),
    ...(flags[`default-${kind}-name`] ?? []).map((Name) => ({ Name })),
  ]
  const [policies, roles] = [linksTo('policy'), linksTo('role')]
  if (policies.length + roles.length === 0) return present
  const kept = flags['merge-acls'] ? present : undefined
  return {
    PolicyDefaults: [...(kept?.PolicyDefaults ?? []), ...policies],
    RoleDefaults: [...(kept?.RoleDefaults ?? []), ...roles],
  }
}

const unitBytes: Readonly<Record<string, number>> = {
  '': 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  kib: 2 ** 10,
  mib: 2 ** 20,
  gib: 2 ** 30,
}

function bytesOf(size: string): number {
  const [, count, unit = ''] = /^(\d+) ?([kmg]i?b)?$/.exec(size.toLowerCase()) ?? []
  const bytes = Number(count) * (unitBytes[unit] as number)
  if (Number.isSafeInteger(bytes)) return bytes
  throw new CliError(
    `Invalid size ${JSON.stringify(size)}; use a whole number of bytes, KiB, MiB or GiB, such as 64MiB`,
  )
}

/** Also takes what `namespace read -format=json` printed. */
export function definitionIn(bytes: Buffer, source: string): NamespaceInput {
  try {
    const names = [
      'Name',
      'Description',
      'Meta',
      'MaxBytes',
      'Production',
      'ACLs',
      'Usage',
      'CreateIndex',
      'ModifyIndex',
    ]
    const { Name, Description, Meta, MaxBytes, Production, ACLs } = fieldsOf(parseDocument(bytes), names)
    if (typeof Name !== 'string') throw new Error('it needs a name, such as name = "dev"')
    // The agent validates the values.
    return {
      Name,
      Description,
      Meta: blockOf(Meta),
      MaxBytes: typeof MaxBytes === 'string' ? bytesOf(MaxBytes) : MaxBytes,
      Production,
      ACLs: ACLs && fieldsOf(blockOf(ACLs), ['PolicyDefaults', 'RoleDefaults']),
    } as NamespaceInput
  } catch (error) {
    throw new CliError(`Failed to decode the namespace in ${source}: ${(error as Error).message}`)
  }
}

/** A block of HCL may arrive as a list of one. */
const blockOf = (value: unknown): unknown => (Array.isArray(value) && value.length === 1 ? value[0] : value)

/** Accepts `max_bytes` for `MaxBytes`. A misspelled field would otherwise clear the real one. */
function fieldsOf(block: unknown, names: readonly string[]): Record<string, unknown> {
  if (!isObject(block)) throw new Error(`expected one object with ${names.join(', ')}`)
  const fields = Object.entries(block).map(([typed, value]): [string, unknown] => {
    const name = names.find((each) => each.toLowerCase() === typed.replaceAll('_', '').toLowerCase())
    if (!name) throw new Error(`unknown field ${JSON.stringify(typed)}; expected ${names.join(', ')}`)
    return [name, value]
  })
  return Object.fromEntries(fields)
}
