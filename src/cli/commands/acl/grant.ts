/** `acl grant`: the rights of an application in one command. */
import { existsSync } from 'node:fs'
import type { Policy } from '../../../../sdk/src/gen/api.ts'
import { isApplicationName, markOf, policyNameOf } from '../../../access/grant-command.ts'
import { printable } from '../../../formats/printable.ts'
import { parseFlags, type FlagTable } from '../../../config/flags.ts'
import { clusterFlags, idleFlags, reachFlags } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { columns } from '../../columns.ts'
import { agentCommand, type Call, type Command } from '../../command.ts'
import { inDefaultNamespace } from '../../namespaces.ts'
import { callAndWarn } from '../../warnings.ts'
import { writeSecretFile } from '../../new-file.ts'
import { otherPolicies, overridden, planOf, savePolicy, type Grant, type PolicyText } from './grant-policy.ts'
import { basicGroups, flagGroups, rightFlags, warningsFor, type Group } from './grant-rights.ts'
import { wholeId } from './ids.ts'

const flags = {
  ...rightFlags,
  out: {
    kind: 'text',
    value: 'FILE',
    help: 'Also create a token, and write its secret to this new file; - prints it',
  },
  'accessor-id': {
    kind: 'text',
    value: 'ID',
    help: 'Instead of NAME: grant only the rights in the flags, to this token',
  },
  'dry-run': { kind: 'boolean', help: 'Print the rules that the policy would have, and change nothing' },
  datacenter: clusterFlags.datacenter,
} as const satisfies FlagTable

type GrantCall = Call<typeof flags>

const command = agentCommand({
  purpose:
    'Lets an application register itself, discover others and read its keys below config/NAME/. Running it again only adds rights.',
  usage: 'NAME [flags]',
  examples: [
    ['With a lock, and a new token', 'shop -lock=locks/shop/ -out=shop.token'],
    ['One more right for all its tokens', 'shop -allow=key:read:flags/beta'],
    ['One more right for any token', '-accessor-id=4be56c77 -allow=service:read:billing'],
  ],
  flags,
  errorPrefix: 'Error granting rights',
  run,
})

/** Other commands take their arguments last, but here the flags read as additions to the name. */
export const grant: Command = {
  help: command.help,
  run(argv, cli) {
    const { rest } = parseFlags(argv, { ...flags, ...reachFlags, ...idleFlags })
    const before = argv.slice(0, argv.length - rest.length)
    return command.run([...before, ...rest.slice(1), ...rest.slice(0, 1)], cli)
  },
}

async function run(call: GrantCall): Promise<number> {
  const { flags: given, cli } = call
  const asked = flagGroups(given)
  const name = checkedName(call, asked)
  const basic = name === undefined ? [] : basicGroups(name)
  const grant = { ...(await targetOf(call, name)), basic: rightsOf(basic), wanted: rightsOf(asked) }
  for (const warning of warningsFor(given)) cli.printError(`Warning: ${warning}`)
  if (given['dry-run']) {
    cli.print((await planOf(grant)).rules)
    return 0
  }
  // With `-out=-`, a script reads the secret from standard output.
  const say = (text: string): void => (given.out === '-' ? cli.printError(text) : cli.print(`${text}\n`))
  const { before, policy } = await savePolicy(grant)
  if (!policy) {
    say('The token already has a rule for each of these rights.')
    return reportOverridden(grant, { ID: '', Name: grant.policyName, Rules: '' }, asked)
  }
  if (grant.accessorId !== undefined) await attach(grant, grant.accessorId, policy)
  const groups = before ? asked : [...basic, ...asked]
  const code = await reportOverridden(grant, policy, groups)
  say(summary(grant, { before, policy, groups: code === 0 ? groups : [] }))
  if (given.lock && !given['lock-nodes'])
    say(
      'Locks need sessions, so its tokens can also end other sessions on every node.\nTo limit that, use -lock-nodes=PREFIX.',
    )
  if (name !== undefined && given.out !== undefined) say(await createToken(grant, name, policy, given.out))
  return code
}

const rightsOf = (groups: readonly Group[]): Grant['wanted'] => groups.flatMap(({ rights }) => rights)

/** Undefined for a grant to a token. */
function checkedName({ flags: given, args }: GrantCall, asked: readonly Group[]): string | undefined {
  const [name] = args
  const { out, 'accessor-id': accessor } = given
  if (args.length !== (accessor ? 0 : 1))
    throw new CliError(
      "Give either the name of one application or -accessor-id, as in 'proconsul acl grant shop'",
    )
  if (name !== undefined && !isApplicationName(name))
    throw new CliError(
      `Invalid name ${printable(JSON.stringify(name))}: use at most 100 letters, digits, dots, dashes and underscores`,
    )
  if (accessor && out !== undefined)
    throw new CliError('-out creates a token, so it needs a name, not -accessor-id')
  if (accessor && asked.length === 0)
    throw new CliError('Name a right for the token, as in -allow=key:read:flags/beta')
  if (out === '') throw new CliError('-out needs the name of a file, or - to print the secret')
  if (out && out !== '-' && existsSync(out))
    throw new CliError(
      `${out} already exists; leave out -out to add rights to its token, or name another file`,
    )
  return name
}

type Target = Omit<Grant, 'basic' | 'wanted'>

async function targetOf(
  { api: asGiven, cli, flags: given }: GrantCall,
  name: string | undefined,
): Promise<Target> {
  // Policies and tokens belong to no namespace. This also finds out whether the agent has a default one.
  const api = await inDefaultNamespace(asGiven)
  const { namespace } = asGiven
  const { json, headers } = await api.send('GET /v1/acl/replication')
  const { SourceDatacenter } = json()
  const inPrimary = SourceDatacenter ? { dc: SourceDatacenter } : {}
  const allowsByDefault = headers['x-consul-default-acl-policy'] === 'allow'
  const common = { api, cli, namespace, inPrimary, allowsByDefault }
  if (name !== undefined)
    return {
      ...common,
      policyName: policyNameOf({ name, namespace }),
      mark: markOf({ name, namespace }),
      others: [],
    }
  const accessorId = (await wholeId(api, 'token', given['accessor-id'] ?? '')).toLowerCase()
  const policyName = `token-${accessorId}`
  const others = await otherPolicies(api, accessorId, policyName)
  return { ...common, accessorId, policyName, mark: markOf({ accessorId }), others }
}

async function attach(grant: Grant, accessorId: string, { ID }: Policy): Promise<void> {
  const path = { accessor: accessorId }
  const near = await grant.api.call('GET /v1/acl/token/{accessor}', { path })
  // Writing back an old replica would undo the edits since.
  const token = near.Local
    ? near
    : await grant.api.call('GET /v1/acl/token/{accessor}', { path, query: grant.inPrimary })
  const { Policies = [] } = token
  if (!Policies.some((each) => each.ID === ID))
    await callAndWarn(grant, 'PUT /v1/acl/token/{accessor}', {
      path,
      body: { ...token, Policies: [...Policies, { ID }] },
    })
}

/** Resolves with the exit code. */
async function reportOverridden(grant: Grant, policy: PolicyText, groups: readonly Group[]): Promise<number> {
  const problems = await overridden(grant, policy, rightsOf(groups))
  for (const problem of problems) grant.cli.printError(`Error: ${problem}`)
  return problems.length > 0 ? 1 : 0
}

interface Outcome {
  readonly before: Policy | undefined
  readonly policy: Policy
  readonly groups: readonly Group[]
}

function summary({ namespace }: Grant, { before, policy, groups }: Outcome): string {
  const isSame = before?.Rules === policy.Rules
  const head = isSame
    ? `The policy ${policy.Name} is unchanged.`
    : `${before ? 'Updated' : 'Created'} the policy ${policy.Name}.`
  if (groups.length === 0) return head
  const verbs = [...Map.groupBy(groups, ({ verb }) => verb)]
  const rows = verbs.map(([verb, same]) => ['', verb, same.map(({ names }) => names).join('  ')])
  const who = namespace === undefined ? 'It' : `In the namespace ${namespace}, it`
  return `${head} ${who} may${before && !isSame ? ' now also' : ''}:\n${columns(rows).trimEnd()}`
}

/** Resolves with what to tell the user. */
async function createToken(grant: Grant, name: string, { ID }: Policy, file: string): Promise<string> {
  const { api, cli, namespace } = grant
  const Description = namespace === undefined ? name : `${name} in ${namespace}`
  const { AccessorID, SecretID } = await callAndWarn(grant, 'PUT /v1/acl/token', {
    body: {
      Description,
      Policies: [{ ID }],
    },
  })
  const token = `token ${AccessorID.slice(0, 8)}`
  if (file === '-') {
    cli.print(`${SecretID}\n`)
    return `Created ${token}.`
  }
  try {
    writeSecretFile(file, `${SecretID}\n`)
  } catch (error) {
    await api.send('DELETE /v1/acl/token/{accessor}', { path: { accessor: AccessorID } })
    throw error
  }
  return `Wrote ${token} to ${file} (mode 0600).`
}
