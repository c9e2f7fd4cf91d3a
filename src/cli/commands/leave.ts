import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const leave = agentCommand({
  purpose: 'Makes the agent leave the cluster gracefully and stop.',
  usage: '[flags]',
  examples: [
    ['Stop the agent on this host permanently', ''],
    ['Leave even if the cluster loses quorum', '-force'],
  ],
  flags: { force: { kind: 'boolean', help: 'Leave even if the remaining servers have no quorum' } },
  errorPrefix: 'Error leaving',
  async run({ flags, args, api, cli }) {
    if (args.length > 0) {
      const other = "to remove another node, use 'force-leave'"
      throw new CliError(`Error found unexpected args: [${args.join(' ')}]; ${other}`)
    }
    await api.send('PUT /v1/agent/leave', { query: { force: flags.force } })
    cli.print('Graceful leave complete\n')
  },
})

export const forceLeave = agentCommand({
  purpose: 'Marks a failed member as left, so that other members stop trying to reach it.',
  usage: '[flags] NODE',
  examples: [
    ['Remove a node that will not come back', 'web-7'],
    ['Also remove it from the list of members', '-prune web-7'],
  ],
  flags: {
    prune: { kind: 'boolean', help: 'Remove the member from the list completely' },
    wan: { kind: 'boolean', help: 'Use the WAN pool: the servers of all datacenters' },
  },
  errorPrefix: 'Error force leaving',
  async run({ flags, args, api }) {
    if (args.length !== 1) throw new CliError('A single node name must be specified to force leave.')
    const query = { prune: flags.prune ? 1 : undefined, wan: flags.wan ? 1 : undefined } as const
    await api.send('PUT /v1/agent/force-leave/{node}', { path: { node: args[0] as string }, query })
  },
})
