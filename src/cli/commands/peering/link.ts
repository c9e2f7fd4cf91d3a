/** The commands that create and end the link to a peer. */
import { clusterFlags } from '../../agent-api.ts'
import { agentCommand } from '../../command.ts'
import { inNamespace } from '../../namespaces.ts'
import { splitPair } from '../services.ts'
import { commaSeparated, formatFlag, peerFlag, required, wantsJson } from './flags.ts'
import { printExports } from './notices.ts'
import { createToken, deletePeering, findPeering, useToken } from './requests.ts'

const { datacenter } = clusterFlags
const meta = { kind: 'list', value: 'KEY=VALUE', help: 'Metadata of a new peering; can be repeated' } as const

const metaOf = (pairs: readonly string[] | undefined): { Meta?: Record<string, string> } =>
  pairs ? { Meta: Object.fromEntries(pairs.map((pair) => splitPair('meta', pair))) } : {}

export const generateToken = agentCommand({
  purpose:
    'Prints a secret token with which a peer can connect, once. It cancels earlier tokens for that peer.',
  usage: '-name=NAME [flags]',
  examples: [
    ['Invite the cluster that we call dev', '-name=dev'],
    ['The same behind a load balancer', '-name=dev -server-external-addresses=peering.example.com:8303'],
  ],
  flags: {
    ...peerFlag,
    'server-external-addresses': {
      kind: 'text',
      value: 'ADDRESSES',
      help: "What the peer dials instead of the servers' own addresses: HOST:PORT, separated by commas",
    },
    meta,
    ...formatFlag,
    datacenter,
  },
  errorPrefix: 'Error generating peering token',
  async run({ flags, api, cli }) {
    const PeerName = required('name', flags.name)
    const isJson = wantsJson(flags)
    const addresses = flags['server-external-addresses']
    const PeeringToken = await createToken(
      api,
      {
        PeerName,
        ...metaOf(flags.meta),
        ...(addresses && { ServerExternalAddresses: commaSeparated('server-external-addresses', addresses) }),
      },
      cli,
    )
    cli.print(`${isJson ? JSON.stringify({ PeeringToken }) : PeeringToken}\n`)
    await printExports(api, cli, PeerName)
  },
})

export const establish = agentCommand({
  purpose: 'Connects to the peer that has generated the token.',
  usage: '-name=NAME -peering-token=TOKEN [flags]',
  examples: [['Connect to the cluster that we call prod', '-name=prod -peering-token=eyJDQSI6…']],
  flags: {
    ...peerFlag,
    'peering-token': { kind: 'text', value: 'TOKEN', help: "The peer's token; required" },
    meta,
    datacenter,
  },
  errorPrefix: 'Error establishing peering',
  async run({ flags, api, cli }) {
    const PeerName = required('name', flags.name)
    const PeeringToken = required('peering-token', flags['peering-token']?.trim())
    await useToken(api, { PeerName, PeeringToken, ...metaOf(flags.meta) })
    cli.print(`Successfully established peering connection with ${PeerName}\n`)
    await printExports(api, cli, PeerName)
  },
})

export const remove = agentCommand({
  purpose: 'Deletes a peering with its imports and shared names. The peer loses our services.',
  usage: '-name=NAME [flags]',
  examples: [['End the peering with dev', '-name=dev']],
  flags: { ...peerFlag, datacenter },
  errorPrefix: 'Error deleting peering',
  async run({ flags, api, cli }) {
    const name = required('name', flags.name)
    const found = await findPeering(api, name)
    // As in Consul this succeeds, but a mistyped name must not look deleted.
    if (!found) return cli.print(`There was no peering ${name}${inNamespace(api)}\n`)
    await deletePeering(api, name)
    cli.print(`Successfully submitted peering connection, ${name}, for deletion\n`)
    if (found.State === 'FAILING' || found.State === 'ESTABLISHING')
      cli.printError(
        `Warning: there was no link, so ${name} was not told, and keeps what it has imported. Delete the peering there too.`,
      )
  },
})
