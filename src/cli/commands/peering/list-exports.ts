/** `peering exported-services` and `services exported-services`. */
import type { ExportedService, Peering } from '../../../../sdk/src/index.ts'
import type { Fields } from '../../../api/filter/fields.ts'
import { compareKeys } from '../../../base/order.ts'
import { clusterFlags } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { columns } from '../../columns.ts'
import { agentCommand, type Call } from '../../command.ts'
import { entryInEffect } from './exports-entry.ts'
import { compileFilter, formatFlag, peerFlag, required, wantsJson } from './flags.ts'
import { listPeerings, readPeering } from './requests.ts'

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
  async run(call) {
    const { flags, cli } = call
    const isJson = wantsJson(flags)
    const filter = compileFilter(flags.filter, fields)
    const all = (await allExports(call)).filter((each) => filter.keep(each))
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

/** The entry also names peers that do not exist yet, and servers of 0.10.0 show the peerings' own lists only there. */
async function allExports({ api, cli }: Pick<Call<{}>, 'api' | 'cli'>): Promise<ExportedService[]> {
  const byEntry = (await entryInEffect(api))?.exported
  const peerings = await listPeerings(api, cli).catch((error: unknown): readonly Peering[] => {
    // Consul's command needs only mesh:read.
    if (!byEntry || !(error instanceof CliError) || error.errorCode !== 'access.denied') throw error
    cli.printError("Warning: without peering:read, this omits what the peerings' own lists export.")
    return []
  })
  const pairs = [
    ...(byEntry ?? []).flatMap(({ Service, Consumers: { Peers = [] } }) =>
      Peers.map((peer) => ({ service: Service, peer })),
    ),
    ...peerings.flatMap(({ Name, StreamStatus }) =>
      (StreamStatus.ExportedServices ?? []).map((service) => ({ service, peer: Name })),
    ),
  ]
  return [...Map.groupBy(pairs, ({ service }) => service)].sort(compareKeys).map(([Service, ofService]) => ({
    Service,
    Consumers: { Peers: [...new Set(ofService.map(({ peer }) => peer))].sort() },
  }))
}
