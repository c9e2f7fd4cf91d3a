/** `peering list` and `peering read`. Errors and addresses come from the peer, so all text is made printable. */
import type { Peering } from '../../../../sdk/src/gen/api.ts'
import { compareText } from '../../../base/order.ts'
import { printable } from '../../../formats/printable.ts'
import { clusterFlags } from '../../agent-api.ts'
import { columns } from '../../columns.ts'
import { agentCommand } from '../../command.ts'
import { inNamespace } from '../../namespaces.ts'
import { formatFlag, peerFlag, required, wantsJson } from './flags.ts'
import { listPeerings, readPeering } from './requests.ts'

export const list = agentCommand({
  purpose: 'Lists the peerings of a namespace.',
  usage: '[flags]',
  examples: [['See which links work', '']],
  flags: { ...formatFlag, ...clusterFlags },
  errorPrefix: 'Error listing peerings',
  async run({ flags, api, cli }) {
    const isJson = wantsJson(flags)
    const all = (await listPeerings(api, cli)).toSorted((a, b) => compareText(a.Name, b.Name))
    if (isJson) return cli.print(`${JSON.stringify(all)}\n`)
    if (all.length === 0) return cli.print(`There are no peering connections${inNamespace(api)}.\n`)
    cli.print(columns([['Name', 'State', 'Imported Svcs', 'Exported Svcs', 'Meta'], ...all.map(rowOf)]))
    for (const { Name, StreamStatus } of all)
      if (StreamStatus.LastError) cli.printError(printable(`${Name}: ${StreamStatus.LastError}`))
  },
})

export const read = agentCommand({
  purpose: 'Prints a peering, and why its link fails.',
  usage: '-name=NAME [flags]',
  examples: [['Look at the link to prod', '-name=prod']],
  flags: { ...peerFlag, ...formatFlag, ...clusterFlags },
  errorPrefix: 'Error reading peering',
  async run({ flags, api, cli }) {
    const isJson = wantsJson(flags)
    const found = await readPeering(api, required('name', flags.name), cli)
    const lines = isJson ? [JSON.stringify(found)] : linesOf(found).map((line) => printable(line).trimEnd())
    cli.print(`${lines.join('\n')}\n`)
  },
})

const countOf = (items: readonly string[] | null | undefined): number => items?.length ?? 0

const metaOf = ({ Meta = {} }: Peering): string[] =>
  Object.entries(Meta)
    .map((pair) => pair.join('='))
    .sort()

function rowOf(peering: Peering): (string | number)[] {
  const { ImportedServices, ExportedServices } = peering.StreamStatus
  const counts = [countOf(ImportedServices), countOf(ExportedServices)]
  return [peering.Name, peering.State, ...counts, metaOf(peering).join(',')]
}

function section(title: string, items: readonly string[] = []): string[] {
  return items.length === 0 ? [] : [`${title}:`, ...items.map((item) => `    ${item}`)]
}

/** Consul's lines, with ours between them where they have a value. */
function linesOf(peering: Peering): string[] {
  const { StreamStatus: stream, StateSince } = peering
  return [
    `Name:         ${peering.Name}`,
    `ID:           ${peering.ID}`,
    `State:        ${peering.State}`,
    ...(StateSince ? [`Since:        ${StateSince}`] : []),
    ...(stream.LastError ? [`Last Error:   ${stream.LastError}`] : []),
    ...section('Meta', metaOf(peering)),
    '',
    `Peer ID:               ${peering.PeerID ?? ''}`,
    `Peer Server Name:      ${peering.PeerServerName ?? ''}`,
    `Peer CA Pems:          ${countOf(peering.PeerCAPems)}`,
    ...section('Peer Server Addresses', peering.PeerServerAddresses),
    '',
    `Imported Services: ${countOf(stream.ImportedServices)}`,
    `Exported Services: ${countOf(stream.ExportedServices)}`,
    ...section('Exports', peering.Exports),
    ...section('Shared Names', peering.SharedNames),
    ...section('Listed Names', peering.ListedNames),
    ...section(
      'Import Problems',
      Object.entries(stream.ImportProblems ?? {}).map((pair) => pair.join(': ')),
    ),
    '',
    `Last Heartbeat:    ${stream.LastHeartbeat ?? 'never'}`,
    `Last Send:         ${stream.LastSend ?? 'never'}`,
    `Last Receive:      ${stream.LastReceive ?? 'never'}`,
    '',
    `Create Index: ${peering.CreateIndex}`,
    `Modify Index: ${peering.ModifyIndex}`,
  ]
}
