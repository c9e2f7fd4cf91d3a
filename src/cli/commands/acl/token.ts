import type { ExpandedToken } from '../../../../sdk/src/gen/api.ts'
import type { FlagTable, FlagValues } from '../../../config/flags.ts'
import { formatDurationMs } from '../../../base/duration.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { CliError } from '../../cli-error.ts'
import { callAndWarn } from '../../warnings.ts'
import { expandedText } from './expanded-text.ts'
import {
  changedTemplates,
  grantFlags,
  grantsOf,
  type GrantValues,
  joinedGrants,
  roleFlags,
  templateChangeFlags,
  templatedPolicies,
  templateFlags,
} from './grants.ts'
import { wholeId } from './ids.ts'
import { expectNoArguments, recordCommand } from './record-command.ts'
import type { Grants } from './records.ts'
import { tokensText, tokenText } from './text.ts'

const which = {
  'accessor-id': {
    kind: 'text',
    value: 'ID',
    help: 'Accessor ID of the token, or a unique prefix; anonymous is the token for requests without one',
  },
  id: { kind: 'text', value: 'ID', help: 'Legacy alias for -accessor-id' },
} as const satisfies FlagTable

const description = { kind: 'text', value: 'TEXT', help: 'Description of the token' } as const

export const tokenCreate = recordCommand({
  purpose: 'Creates a token.',
  usage: '[flags]',
  examples: [
    ['For a service that registers itself', '-description="web on host 7" -service-identity=web'],
    ['With a policy, for eight hours', '-policy-name=shop -expires-ttl=8h'],
  ],
  flags: {
    description,
    ...grantFlags,
    ...roleFlags,
    ...templateFlags,
    local: { kind: 'boolean', help: 'Create a token that is only valid in this datacenter' },
    'expires-ttl': {
      kind: 'duration',
      value: 'TIME',
      help: 'Lifetime of the token, at least 1m (default: unlimited)',
    },
    accessor: { kind: 'text', value: 'UUID', help: 'Accessor ID (default: random)' },
    secret: { kind: 'text', value: 'UUID', help: 'Secret ID (default: random)' },
  },
  errorPrefix: 'Failed to create new token',
  async find({ flags, api, cli }) {
    const templates = templatedPolicies({
      name: flags['templated-policy'],
      file: flags['templated-policy-file'],
      variables: flags.var,
    })
    const grants = { ...(await grantsOf(api, flags)), ...(templates && { TemplatedPolicies: templates }) }
    if (Object.keys(grants).length === 0) {
      throw new CliError(
        'Cannot create a token without specifying -policy-name, -policy-id, -role-name, -role-id, -service-identity, ' +
          '-node-identity, -templated-policy, or -templated-policy-file at least once',
      )
    }
    const ttlMs = flags['expires-ttl']
    const body = {
      AccessorID: flags.accessor,
      SecretID: flags.secret,
      Description: flags.description ?? '',
      Local: flags.local ?? false,
      ...grants,
      ...(ttlMs !== undefined && { ExpirationTTL: formatDurationMs(ttlMs) }),
    }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/token', { body })
  },
  text: tokenText,
})

type Appending<F> = { readonly [Name in keyof F as `append-${string & Name}`]: F[Name] }

const appendFlags = Object.fromEntries(
  Object.entries({ ...grantFlags, ...roleFlags }).map(([name, flag]) => [
    `append-${name}`,
    { ...flag, help: `As -${name}, but keep the existing ones` },
  ]),
) as object as Appending<typeof grantFlags & typeof roleFlags>

const older = { kind: 'boolean', help: 'Older way to keep the existing ones' } as const

/** These flags make the replacing flags append instead. */
const mergeFlags = {
  'merge-policies': older,
  'merge-roles': older,
  'merge-service-identities': older,
  'merge-node-identities': older,
} as const satisfies FlagTable

const merging = {
  Policies: 'merge-policies',
  Roles: 'merge-roles',
  ServiceIdentities: 'merge-service-identities',
  NodeIdentities: 'merge-node-identities',
} as const satisfies Partial<Record<keyof Grants, keyof typeof mergeFlags>>

export const tokenUpdate = recordCommand({
  purpose: 'Changes a token. Omitted fields keep their values.',
  usage: '-accessor-id=ID [flags]',
  examples: [
    ['Add a policy', '-accessor-id=4be56c77 -append-policy-name=metrics'],
    ['Replace all its policies', '-accessor-id=4be56c77 -policy-name=metrics'],
  ],
  flags: {
    ...which,
    description,
    ...grantFlags,
    ...roleFlags,
    ...appendFlags,
    ...templateChangeFlags,
    ...mergeFlags,
  },
  errorPrefix: 'Failed to update token',
  async find({ flags, api, cli }) {
    const id = await accessorId(api, flags)
    const before = await api.call('GET /v1/acl/token/{accessor}', { path: { accessor: id } })
    const body = {
      ...before,
      Description: flags.description ?? before.Description,
      ...(await changedGrants(api, before, flags)),
      TemplatedPolicies: changedTemplates(before.TemplatedPolicies, flags),
    }
    return callAndWarn({ api, cli }, 'PUT /v1/acl/token/{accessor}', { path: { accessor: id }, body })
  },
  text: tokenText,
})

type GrantChanges = FlagValues<typeof grantFlags & typeof roleFlags & typeof appendFlags & typeof mergeFlags>

async function changedGrants(api: AgentApi, before: Grants, flags: GrantChanges): Promise<Grants> {
  const given = Object.entries(await grantsOf(api, flags))
  const isMerged = ([kind]: [string, unknown]): boolean =>
    flags[merging[kind as keyof typeof merging]] === true
  const appended = Object.entries(flags).map(
    ([name, value]) => [name.replace(/^append-/, ''), value, name] as const,
  )
  const added = await grantsOf(
    api,
    Object.fromEntries(appended.filter(([name, , typed]) => name !== typed)) as GrantValues,
  )
  const both = given.find(([kind]) => Object.hasOwn(added, kind))
  if (both) throw new CliError(`${both[0]} can be replaced or appended, not both; use one kind of flag`)
  const replaced = { ...before, ...Object.fromEntries(given.filter((each) => !isMerged(each))) }
  return joinedGrants(replaced, { ...Object.fromEntries(given.filter(isMerged)), ...added })
}

export const tokenClone = recordCommand({
  purpose: 'Creates a token with the same permissions as another one.',
  usage: '-accessor-id=ID [flags]',
  examples: [['For another host', '-accessor-id=4be56c77 -description="web on host 8"']],
  flags: { ...which, description },
  errorPrefix: 'Error cloning token',
  find: async ({ flags, api, cli }) =>
    callAndWarn({ api, cli }, 'PUT /v1/acl/token/{accessor}/clone', {
      path: { accessor: await accessorId(api, flags) },
      body: {
        Description: flags.description,
      },
    }),
  text: tokenText,
})

export const tokenRead = recordCommand({
  purpose: 'Prints a token.',
  usage: '-accessor-id=ID | -self',
  examples: [
    ['The token that this command uses', '-self'],
    ['With the rules of all its policies', '-accessor-id=4be56c77 -expanded'],
  ],
  flags: {
    ...which,
    self: { kind: 'boolean', help: 'Print the token that this command uses' },
    expanded: { kind: 'boolean', help: 'Also print the rules of its policies and roles' },
  },
  errorPrefix: 'Error reading token',
  async find({ flags, api }): Promise<ExpandedToken> {
    if (flags.self && flags.expanded) {
      throw new CliError(
        'Cannot use both -expanded and -self. Instead, use -expanded and -accessor-id=<accessor id>.',
      )
    }
    if (flags.self) return api.call('GET /v1/acl/token/self')
    return api.call('GET /v1/acl/token/{accessor}', {
      path: { accessor: await accessorId(api, flags) },
      query: { expanded: flags.expanded },
    })
  },
  text: (token, withMeta) =>
    'ResolvedByAgent' in token ? expandedText(token, withMeta) : tokenText(token, withMeta),
})

export const tokenList = recordCommand({
  purpose: 'Lists all tokens.',
  usage: '[flags]',
  examples: [['For programs', '-format=json']],
  flags: {},
  errorPrefix: 'Failed to retrieve the token list',
  find: ({ api }) => api.call('GET /v1/acl/tokens'),
  text: tokensText,
})

export const tokenDelete = agentCommand({
  purpose: 'Deletes a token. Requests with it fail from then on.',
  usage: '-accessor-id=ID',
  examples: [['By an ID prefix', '-accessor-id=b6b85']],
  flags: { ...which, ...clusterFlags },
  errorPrefix: 'Error deleting token',
  async run({ flags, args, api, cli }) {
    expectNoArguments({ args })
    const id = await accessorId(api, flags)
    // The deletion reports whatever makes this read fail.
    const token = await api
      .call('GET /v1/acl/token/{accessor}', { path: { accessor: id } })
      .catch(() => undefined)
    await api.send('DELETE /v1/acl/token/{accessor}', { path: { accessor: id } })
    cli.print(`Token "${id}" deleted successfully\n`)
    if (token?.Description.startsWith(hostTokenPrefix)) cli.printError(hostTokenNote)
  },
})

const hostTokenPrefix = 'Enrolled host '
const hostTokenNote =
  "That was an enrolled host's token, so the host gets a new one within ten minutes.\n" +
  "To end a host's access, use 'proconsul host remove'."

export async function accessorId(api: AgentApi, flags: FlagValues<typeof which>): Promise<string> {
  const typed = flags['accessor-id'] || flags.id
  if (!typed) throw new CliError('Must specify the -accessor-id parameter')
  return wholeId(api, 'token', typed)
}
