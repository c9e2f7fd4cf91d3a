import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { inNamespace } from '../../namespaces.ts'
import { peerFlag, required } from './flags.ts'
import { expectNoListing, listedFlag, setListing } from './listing.ts'
import { addToList, hasName, readPeering, removeFromList } from './requests.ts'

export const use = agentCommand({
  purpose: "Makes a plain service name always answer with a peer's instances, whatever their health.",
  usage: '-name=NAME -service=NAME [flags]',
  examples: [
    ['Resolve mail.service.consul in prod', '-name=prod -service=mail'],
    ['Let Traefik and Prometheus find it too', '-name=prod -service=mail -listed'],
    ['Make the name local again', '-name=prod -service=mail -remove'],
  ],
  flags: {
    ...peerFlag,
    service: { kind: 'text', value: 'NAME', help: 'Name of the service; required' },
    ...listedFlag,
    remove: { kind: 'boolean', help: 'Make the name local again' },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error changing the shared names',
  async run({ flags, api, cli }) {
    const peer = required('name', flags.name)
    const service = required('service', flags.service)
    expectNoListing(flags)
    if (flags.remove) {
      const wasShared = await removeFromList(api, peer, 'SharedNames', service)
      const outcome = wasShared ? 'is a local name again' : `was not answered by ${peer}`
      return cli.print(`${service} ${outcome}${inNamespace(api)}\n`)
    }
    const { ImportedServices } = (await readPeering(api, peer)).StreamStatus
    await addToList(api, peer, 'SharedNames', service)
    cli.print(`${service} is now answered by ${peer}${inNamespace(api)}\n`)
    await setListing(api, cli, { peer, service, source: peer, isListed: flags.listed })
    if (!hasName(ImportedServices, service))
      cli.printError(
        `Warning: ${service} is not imported yet, so it has no instances until ${peer} exports it.`,
      )
  },
})
