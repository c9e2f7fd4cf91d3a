/** `services export` and `services unexport`. */
import { clusterFlags } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { agentCommand, type Call } from '../../command.ts'
import { inNamespace } from '../../namespaces.ts'
import { addToEntry, entryInEffect, removeFromEntry } from './exports-entry.ts'
import { commaSeparated, required } from './flags.ts'
import { addToList, findPeering, hasName, readPeering, removeFromList } from './requests.ts'

const exportFlags = {
  name: { kind: 'text', value: 'NAME', help: 'Name of the service, or * for all; required' },
  'consumer-peers': { kind: 'text', value: 'NAMES', help: 'Peers, separated by commas; required' },
  'consumer-partitions': { kind: 'text', value: 'NAMES', help: 'Must be empty: there are no partitions' },
  datacenter: clusterFlags.datacenter,
} as const

const quoted = JSON.stringify

function subjectOf({ flags }: Call<typeof exportFlags>): { service: string; peers: string[] } {
  if (flags['consumer-partitions'])
    throw new CliError('There are no admin partitions; name peers with -consumer-peers')
  const service = required('name', flags.name)
  const peers = commaSeparated('consumer-peers', required('consumer-peers', flags['consumer-peers']))
  // Peers have names in lower case, and the entry matches them in any.
  return { service, peers: peers.map((peer) => peer.toLowerCase()) }
}

export const exportService = agentCommand({
  purpose:
    'Exports a service to peers. They get the addresses, tags and all metadata of its instances and nodes.',
  usage: '-name=NAME -consumer-peers=NAMES [flags]',
  examples: [
    ['Let dev and staging find mail', '-name=mail -consumer-peers=dev,staging'],
    ['Export all services of a namespace', "-namespace=shop -name='*' -consumer-peers=east"],
  ],
  flags: exportFlags,
  errorPrefix: 'Error exporting the service',
  async run(call) {
    const { api, cli } = call
    const { service, peers } = subjectOf(call)
    if ((await entryInEffect(api))?.acceptsAdditions) await addToEntry(api, service, peers)
    else {
      // A mistyped second peer must not leave the service exported to the first.
      for (const peer of peers) await readPeering(api, peer)
      for (const peer of peers) await addToList(api, peer, 'Exports', service)
    }
    cli.print(
      `Successfully exported service ${quoted(service)}${inNamespace(api)} to cluster peers ${quoted(peers.join(','))}\n`,
    )
  },
})

export const unexportService = agentCommand({
  purpose: 'Stops exporting a service to peers, which then remove its instances.',
  usage: '-name=NAME -consumer-peers=NAMES [flags]',
  examples: [['Take mail away from dev', '-name=mail -consumer-peers=dev']],
  flags: exportFlags,
  errorPrefix: 'Error withdrawing the export',
  async run(call) {
    const { api, cli } = call
    const { service, peers } = subjectOf(call)
    let hasChanged = (await entryInEffect(api)) !== undefined && (await removeFromEntry(api, service, peers))
    const stillGetting: string[] = []
    for (const peer of peers) {
      if (!(await findPeering(api, peer))) continue
      if (await removeFromList(api, peer, 'Exports', service)) hasChanged = true
      const { State, StreamStatus } = await readPeering(api, peer)
      if (hasName(StreamStatus.ExportedServices, service)) stillGetting.push(peer)
      else if (State === 'FAILING')
        cli.printError(`Warning: there is no link to ${peer}, which keeps its copy until the link returns.`)
    }
    const subject = `Service ${quoted(service)}${inNamespace(api)}`
    if (stillGetting.length > 0)
      throw new CliError(
        `${subject} is still exported to ${stillGetting.join(', ')}, as part of "*"; export the other services by name, and unexport "*"`,
      )
    const outcome = hasChanged ? 'is no longer' : 'was not'
    cli.print(`${subject} ${outcome} exported to cluster peers ${quoted(peers.join(','))}\n`)
  },
})
