/** `peering exported-services` and `services exported-services`. */
import type { Fields } from '../../../api/filter/fields.ts'
import { clusterFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand } from '../../command.ts'
import { compileFilter } from './filter.ts'
import { formatFlag, peerFlag, required, wantsJson } from './flags.ts'
import { listExports, readPeering } from './requests.ts'

export const exportedToOne = agentCommand({
  purpose: 'Lists the services that are exported to a peer.',
  usage: '-name=NAME [flags]',
  examples: [['See what dev gets', '-name=dev']],
  flags: { ...peerFlag, ...formatFlag, ...clusterFlags },
  errorPrefix: 'Error reading peering',
  async run({ flags, api, cli }) {
    const isJson = wantsJson(flags)
    const { StreamStatus } = await readPeering(api, required('name', flags.name), cli)
    const names = StreamStatus.ExportedServices ?? []
    if (isJson) cli.print(`${JSON.stringify(names.map((ID) => ({ ID })))}\n`)
    else cli.print(columns(names.map((name) => [name])))
  },
})

export const exportedToAll = agentCommand({
  purpose: 'Lists the exported services of a namespace, each with its peers.',
  usage: '[flags]',
  examples: [
    ['See all exports', ''],
    ['See who gets mail', "-filter='Service == mail'"],
  ],
  flags: {
    filter: {
      kind: 'text',
      value: 'EXPRESSION',
      help: "Only services that match, e.g. 'dev in Consumers.Peers'",
    },
    ...formatFlag,
    ...clusterFlags,
  },
  errorPrefix: 'Error reading exported services',
  async run({ flags, api, cli }) {
    const isJson = wantsJson(flags)
    const filter = compileFilter(flags.filter, fields)
    const all = (await listExports(api, cli)).filter((each) => filter.keep(each))
    if (isJson) return cli.print(`${JSON.stringify(all, undefined, 4)}\n`)
    if (all.length === 0) return cli.print('No exported services found\n')
    const rows = all.map(({ Service, Consumers: { Peers = [] } }) => [Service, Peers.join(', ')])
    cli.print(columns([['Service', 'Consumer Peers'], ...rows]))
  },
})

const fields: Fields = {
  Service: { kind: 'text' },
  Consumers: { kind: 'object', fields: { Peers: { kind: 'texts' } } },
}
