import { clusterFlags } from '../agent-api.ts'
import { CliError } from '../cli-error.ts'
import { agentCommand, expectNoFlags } from '../command.ts'

export const adopt = agentCommand({
  purpose: 'Lets the client agents of another cluster move to this one once they have lost their servers.',
  usage: '[flags] [CLUSTER]',
  examples: [
    ['For 24 hours, accept the agents of the cluster that agents-waiting names', '9f3c41d2'],
    ['Stop accepting them', '-end 9f3c41d2'],
    ['List the adoptions', ''],
  ],
  flags: { end: { kind: 'boolean', help: 'End the adoption now' }, datacenter: clusterFlags.datacenter },
  errorPrefix: 'Error adopting',
  async run({ flags, args, api, cli }) {
    expectNoFlags(args)
    const [cluster] = args
    if (args.length > 1 || (flags.end && !cluster))
      throw new CliError('Error! Name one cluster, such as 9f3c41d2')
    if (cluster === undefined) {
      const all = await api.call('GET /v1/operator/adoptions')
      const lines = all.map(
        ({ Cluster, ExpiresAt }) => `Agents of cluster ${Cluster} may move here until ${ExpiresAt}.\n`,
      )
      return cli.print(lines.join('') || 'This cluster adopts no agents.\n')
    }
    const { json } = await api.send(`${flags.end ? 'DELETE' : 'PUT'} /v1/operator/adoption/{cluster}`, {
      path: { cluster },
    })
    if (!flags.end)
      return cli.print(
        `For 24 hours, agents of cluster ${cluster} move here once they have lost their servers.\n`,
      )
    if (json() !== true)
      throw new CliError(`Error! Cluster ${cluster} is not adopted; "operator adopt" lists those that are`)
    cli.print(`Agents of cluster ${cluster} no longer move here. Those that have moved stay.\n`)
  },
})
