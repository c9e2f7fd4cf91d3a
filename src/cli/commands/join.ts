import { agentCommand, expectNoFlags } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const join = agentCommand({
  purpose: 'Makes the agent join the cluster of another agent.',
  usage: '[flags] ADDRESS...',
  examples: [['Join through any one member', '10.0.0.4']],
  flags: { wan: { kind: 'boolean', help: 'Join a server of another datacenter' } },
  errorPrefix: 'Error joining',
  async run({ flags, args, api, cli }) {
    if (args.length === 0) throw new CliError('At least one address to join must be specified.')
    expectNoFlags(args)
    let joined = 0
    for (const address of args) {
      try {
        await api.send('PUT', `/v1/agent/join/${encodeURIComponent(address)}`, {
          query: { wan: flags.wan ? 1 : undefined },
        })
        joined++
      } catch (error) {
        if (!(error instanceof CliError)) throw error
        cli.printError(error.message.replace(/^Error joining/, `Error joining address '${address}'`))
      }
    }
    if (joined === 0) throw new CliError('Failed to join any nodes.')
    cli.print(`Successfully joined cluster by contacting ${joined} nodes.\n`)
  },
})
