import { clusterFlags } from '../agent-api.ts'
import { agentCommand } from '../command.ts'
import { CliError } from '../cli-error.ts'

export const event = agentCommand({
  purpose: 'Sends an event to all agents of a datacenter, or to some of them.',
  usage: '-name=NAME [flags] [PAYLOAD]',
  examples: [
    ['Send an event to all agents', '-name=deploy 1.4.2'],
    ['Send it only to agents with a blue instance of web', '-name=restart -service=^web$ -tag=^blue$'],
  ],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the event' },
    node: { kind: 'text', value: 'REGEXP', help: 'Only agents whose node name matches' },
    service: { kind: 'text', value: 'REGEXP', help: 'Only agents with a matching service' },
    tag: { kind: 'text', value: 'REGEXP', help: 'Only if a tag of that service matches; needs -service' },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error firing event',
  async run({ flags, args, api, cli }) {
    if (!flags.name) throw new CliError('Event name must be specified')
    if (args.length > 1) throw new CliError('Too many command line arguments.')
    const { ID } = await api.call('PUT /v1/event/fire/{name}', {
      path: { name: flags.name },
      query: {
        node: flags.node || undefined,
        service: flags.service || undefined,
        tag: flags.tag || undefined,
      },
      body: args[0] ?? '',
    })
    cli.print(`Event ID: ${ID}\n`)
  },
})
