import { agentCommand, expectNoFlags } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const join = agentCommand({
  purpose: 'Makes the agent join the cluster of another agent.',
  usage: '[flags] ADDRESS...',
  examples: [
    ['Join through any one member', '10.0.0.4'],
    ['Move a client agent away from a cluster that is still running', '-move 10.0.1.4'],
  ],
  flags: {
    wan: { kind: 'boolean', help: 'Join a server of another datacenter' },
    move: { kind: 'boolean', help: "Leave this client agent's cluster for that one" },
  },
  errorPrefix: 'Error joining',
  async run({ flags, args, api, cli }) {
    if (args.length === 0) throw new CliError('At least one address to join must be specified.')
    expectNoFlags(args)
    if (flags.wan && flags.move)
      throw new CliError('-move is for client agents, and -wan for servers; use one of them.')
    let [joined, moved] = [0, '']
    for (const address of args) {
      try {
        const { headers } = await api.send('PUT /v1/agent/join/{address}', {
          path: { address },
          query: { wan: flags.wan ? 1 : undefined, move: flags.move ? 1 : undefined },
        })
        moved ||= String(headers['x-proconsul-moved-from'] ?? '')
        joined++
      } catch (error) {
        if (!(error instanceof CliError)) throw error
        cli.printError(error.message.replace(/^Error joining/, `Error joining address '${address}'`))
      }
    }
    if (joined === 0) throw new CliError('Failed to join any nodes.')
    cli.print(`Successfully joined cluster by contacting ${joined} nodes.\n`)
    if (moved)
      cli.print(
        `This agent has left cluster ${moved}, and dropped its members, events and cached data. Update its retry_join.\n`,
      )
  },
})
