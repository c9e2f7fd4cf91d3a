import type { Invitation, InvitationInput, CreatedInvitation } from '../../../../sdk/src/gen/api.ts'
import { parseDurationMs } from '../../../base/duration.ts'
import { printable } from '../../../formats/printable.ts'
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { columns } from '../../columns.ts'
import { agentCommand } from '../../command.ts'
import { expectNoFile, writeSecretFile } from '../../new-file.ts'
import { callAndWarn } from '../../warnings.ts'
import { minuteOf, onlyArgument } from './text.ts'

const { datacenter } = clusterFlags

export const create = agentCommand({
  purpose: 'Creates an invitation, with which client agents enrol in a cluster that has a cluster key.',
  usage: '[flags]',
  examples: [
    ['For twenty hosts, within an hour', '-uses=20 -out=invite'],
    ['For a host that was reinstalled', '-node=web-1 -out=invite'],
    ['For an auto-scaling group', '-uses=unlimited -expires=2160h -ephemeral -node-prefix=web- -out=invite'],
  ],
  flags: {
    uses: { kind: 'text', value: 'COUNT', help: 'How many hosts it admits, or unlimited (default 1)' },
    expires: { kind: 'text', value: 'DURATION', help: 'How long it is valid, or never (default 1h)' },
    node: { kind: 'text', value: 'NAME', help: 'Admit only this name, and replace the host that has it' },
    'node-prefix': { kind: 'text', value: 'TEXT', help: 'Admit only names that begin with this' },
    ephemeral: { kind: 'boolean', help: 'Forget its hosts an hour after they leave or fail' },
    'policy-name': { kind: 'list', value: 'NAME', help: "A policy for its hosts' tokens; can be repeated" },
    out: { kind: 'text', value: 'FILE', help: 'Write it to this new file (default: standard output)' },
    datacenter,
  },
  errorPrefix: 'Error creating the invitation',
  async run({ flags, api, cli }) {
    const { uses, expires, out } = flags
    if (uses === 'unlimited' && expires === undefined)
      throw new CliError('-uses=unlimited needs -expires, such as -expires=2160h or -expires=never')
    // An unset variable in a script must not turn a narrow invitation into one for any name.
    for (const name of ['node', 'node-prefix'] as const)
      if (flags[name] === '') throw new CliError(`-${name} is empty; give a name, or leave the flag out`)
    const definition = {
      ...usesOf(uses),
      ...lifetimeOf(expires),
      Node: flags.node,
      NodePrefix: flags['node-prefix'],
      Ephemeral: flags.ephemeral,
      Policies: flags['policy-name'],
    }
    if (out !== undefined) expectNoFile(out)
    const invitation = await callAndWarn({ api, cli }, 'PUT /v1/invitation', { body: definition })
    if (out === undefined) {
      cli.print(`${invitation.Secret}\n`)
      return cli.printError(summary(invitation))
    }
    await saveOrRevoke(api, invitation, out)
    cli.print(`${summary(invitation)}\n`)
  },
})

function usesOf(text: string | undefined): InvitationInput {
  if (text === undefined) return {}
  if (text === 'unlimited') return { Unlimited: true }
  if (/^[1-9]\d{0,8}$/.test(text)) return { Uses: Number(text) }
  throw new CliError(`-uses=${text}: expected a number from 1, or unlimited`)
}

function lifetimeOf(text: string | undefined): InvitationInput {
  if (text === undefined) return {}
  if (text === 'never') return { Permanent: true }
  if ((parseDurationMs(text) ?? 0) > 0) return { TTL: text }
  throw new CliError(`-expires=${text}: expected a duration such as 30m or 2160h, or never`)
}

async function saveOrRevoke(api: AgentApi, { ID, Secret }: CreatedInvitation, file: string): Promise<void> {
  try {
    writeSecretFile(file, `${Secret}\n`)
  } catch (error) {
    const outcome = await api.send('DELETE /v1/invitation/{id}', { path: { id: ID } }).then(
      () => `Invitation ${ID} was revoked.`,
      () => `Nobody has the secret of invitation ${ID}. To tidy up, run: proconsul invite revoke ${ID}`,
    )
    throw new CliError(`${(error as Error).message}\n${outcome}`)
  }
}

function summary(invitation: Invitation): string {
  const { ID, Uses, ExpiresAt } = invitation
  const hosts = Uses === 1 ? '1 host' : `${Uses || 'any number of'} hosts`
  const names = namesOf(invitation)
  const end = ExpiresAt ? minuteOf(ExpiresAt) : 'it is revoked'
  return printable(`Invitation ${ID} admits ${hosts}${names && ` named ${names}`} until ${end}.`)
}

const namesOf = ({ Node, NodePrefix }: Invitation): string => Node || (NodePrefix ? `${NodePrefix}…` : '')

export const list = agentCommand({
  purpose: 'Lists the invitations, without their secrets.',
  usage: '[flags]',
  examples: [['Those of this datacenter', '']],
  flags: { datacenter },
  errorPrefix: 'Error listing the invitations',
  async run({ api, cli }) {
    const rows = (await api.call('GET /v1/invitations')).map((each) => [
      each.ID,
      each.Status,
      `${each.Used} of ${each.Uses || 'unlimited'}`,
      each.ExpiresAt ? minuteOf(each.ExpiresAt) : 'never',
      `${namesOf(each) || 'any'}${each.Ephemeral ? ' (ephemeral)' : ''}`,
      each.Policies.join(', ') || '-',
    ])
    if (rows.length === 0) return cli.printError('No invitations. Create one with: proconsul invite create')
    cli.print(columns([['ID', 'Status', 'Used', 'Expires', 'Hosts', 'Policies'], ...rows]))
  },
})

export const revoke = agentCommand({
  purpose: 'Revokes an invitation. The hosts that it has admitted stay enrolled.',
  usage: '[flags] ID',
  examples: [['With an ID from invite list', '7c1d02ab']],
  flags: { datacenter },
  errorPrefix: 'Error revoking the invitation',
  async run({ args, api, cli }) {
    const id = onlyArgument(args, "an ID from 'proconsul invite list'")
    // The agent logs the path of a request, so a secret must not become part of it.
    if (id.startsWith('pci1_'))
      throw new CliError("That is the invitation itself; give its ID, which 'proconsul invite list' shows")
    await api.send('DELETE /v1/invitation/{id}', { path: { id } })
    cli.print(`Revoked invitation ${id}. The hosts that it has admitted stay enrolled.\n`)
  },
})
