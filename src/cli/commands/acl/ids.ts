/** Completes IDs from their first characters. */
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'

interface Kind {
  readonly name: string
  readonly list: `GET /v1/acl/${'tokens' | 'policies' | 'roles' | 'binding-rules'}`
  /** Aliases for fixed IDs. */
  readonly fixed?: Readonly<Record<string, string>>
}

const kinds = {
  token: {
    name: 'token',
    list: 'GET /v1/acl/tokens',
    fixed: { anonymous: '00000000-0000-0000-0000-000000000002' },
  },
  policy: {
    name: 'policy',
    list: 'GET /v1/acl/policies',
    fixed: {
      'global-management': '00000000-0000-0000-0000-000000000001',
      'builtin/global-read-only': '00000000-0000-0000-0000-000000000002',
    },
  },
  role: { name: 'role', list: 'GET /v1/acl/roles' },
  rule: { name: 'rule', list: 'GET /v1/acl/binding-rules' },
} as const satisfies Readonly<Record<string, Kind>>

const idLength = 36

export type IdKind = keyof typeof kinds

export async function wholeId(api: AgentApi, kind: IdKind, typed: string): Promise<string> {
  const { name, list, fixed = {} }: Kind = kinds[kind]
  if (Object.hasOwn(fixed, typed)) return fixed[typed] as string
  if (typed.length === idLength) return typed
  const all = await api.call(list)
  const found = all
    .map((each) => ('AccessorID' in each ? each.AccessorID : each.ID))
    .filter((id) => id.startsWith(typed))
  if (found.length > 1) {
    throw new CliError(
      `Partial ${name} ID is not unique: ${found.length} begin with ${typed}; use a longer prefix`,
    )
  }
  if (found[0] === undefined) throw new CliError(`No such ${name} ID with prefix: ${typed}`)
  return found[0]
}
