/**
 * `services share`. It stores nothing of its own: each step looks at what is there, so running the command
 * again finishes an interrupted run.
 */
import { clusterFlags, type AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { agentCommand } from '../../command.ts'
import type { CliEnvironment } from '../../environment.ts'
import { addressWarnings } from './addresses.ts'
import { required } from './flags.ts'
import { expectNoListing, listedFlag, setListing } from './listing.ts'
import { printExports } from './notices.ts'
import { connect, isConnected, openPair, type Half, type Pair } from './pair.ts'
import { addToList, deletePeering, findPeering, hasName, removeFromList } from './requests.ts'
import { instancesOf, untilResolved } from './resolving.ts'

export const share = agentCommand({
  purpose: 'Makes a service of one namespace resolve under its plain name in another. It can be repeated.',
  usage: '-name=NAME -from=NAMESPACE -to=NAMESPACE [flags]',
  examples: [
    ['Let dev use the one Vault', '-name=vault -from=default -to=dev'],
    ["Let dev's Traefik route mail too", '-name=mail -from=default -to=dev -listed'],
    ['End a share', '-name=vault -from=default -to=dev -remove'],
  ],
  flags: {
    name: { kind: 'text', value: 'NAME', help: 'Name of the service; required' },
    from: { kind: 'text', value: 'NAMESPACE', help: 'Where it is registered; required' },
    to: { kind: 'text', value: 'NAMESPACE', help: 'Where it should resolve too; required' },
    ...listedFlag,
    remove: { kind: 'boolean', help: 'Stop sharing it, and delete the peerings once they are unused' },
    datacenter: clusterFlags.datacenter,
  },
  errorPrefix: 'Error sharing the service',
  async run({ flags, api, cli }) {
    const service = required('name', flags.name)
    const from = required('from', flags.from)
    const to = required('to', flags.to)
    if (hasName(['*', 'consul'], service))
      throw new CliError(`${service} cannot be a shared name; name one of your own services`)
    expectNoListing(flags)
    const pair = await openPair(api, from, to).catch(explainFixedPort)
    await (flags.remove ? stopSharing(cli, pair, service) : startSharing(cli, pair, service, flags.listed))
  },
})

function explainFixedPort(error: unknown): never {
  if (!(error instanceof CliError) || error.errorCode !== 'namespace.not-served') throw error
  throw new CliError(
    'Error sharing the service: this port serves only one namespace, and the command changes two. Set -http-addr to the ordinary port of a server, or of another agent without default_namespace',
    error.exitCode,
    error.errorCode,
  )
}

async function startSharing(
  cli: CliEnvironment,
  pair: Pair,
  service: string,
  isListed: boolean | undefined,
): Promise<void> {
  const { source, target } = pair
  await expectFreeName(pair, service)
  if (target.isProduction && !source.isProduction)
    cli.printError(
      `Warning: ${target.namespace} is marked as production and ${source.namespace} is not. Whoever can register ${service} in ${source.namespace} gets production's calls.`,
    )
  const needsLink = !isConnected(pair)
  await withdrawLeftovers(cli, source, target)
  await withdrawLeftovers(cli, target, source)
  if (needsLink) await connect(pair)
  await addToList(source.api, source.peer, 'Exports', service)
  await addToList(target.api, target.peer, 'SharedNames', service)
  await setListing(target.api, cli, { peer: target.peer, service, source: source.namespace, isListed })
  if (needsLink) for (const { api, peer } of [source, target]) await printExports(api, cli, peer)
  const instances = await untilResolved(pair, service)
  cli.print(`${service} of ${source.namespace} now resolves in ${target.namespace}\n`)
  for (const warning of await addressWarnings(pair, service, instances)) cli.printError(`Warning: ${warning}`)
}

/**
 * A half keeps its exports when the other half is deleted. If the other namespace was then deleted too and created
 * again, sharing one service would give its new owner everything that the former one had.
 */
async function withdrawLeftovers(cli: CliEnvironment, half: Half, other: Half): Promise<void> {
  const { namespace, api, peer, found } = half
  if (found?.State !== 'TERMINATED' || other.found) return
  for (const name of found.Exports ?? []) {
    await removeFromList(api, peer, 'Exports', name)
    cli.print(`Withdrew the export of ${name} in ${namespace}, because ${peer} has lost its other half\n`)
  }
}

/** The servers would refuse the name too, but only in the last step, with the service already exported. */
async function expectFreeName({ source, target }: Pair, service: string): Promise<void> {
  const { namespace, api, found, others } = target
  if (hasName(found?.SharedNames, service)) return
  const owner = others.find(({ SharedNames }) => hasName(SharedNames, service))
  if (owner)
    throw new CliError(
      `${service} in ${namespace} is already answered by the peer ${owner.Name}; first run 'peering use -namespace=${namespace} -name=${owner.Name} -service=${service} -remove'`,
    )
  // A parallel run may have shared the name meanwhile.
  if ((await instancesOf(api, service)).every(({ Service }) => Service?.PeerName === target.peer)) return
  const remedy = target.isProduction
    ? `${namespace} is marked as production, so check whether you meant -from=${namespace} -to=${source.namespace}`
    : 'deregister them first'
  throw new CliError(
    `${service} has instances of its own in ${namespace}, which a shared name would hide; ${remedy}`,
  )
}

async function stopSharing(cli: CliEnvironment, { source, target }: Pair, service: string): Promise<void> {
  const wasShared = target.found && (await removeFromList(target.api, target.peer, 'SharedNames', service))
  const wasExported = source.found && (await removeFromList(source.api, source.peer, 'Exports', service))
  const outcome = wasShared || wasExported ? 'is no longer' : 'was not'
  cli.print(`${service} of ${source.namespace} ${outcome} shared with ${target.namespace}\n`)
  const existing = [target, source].filter(({ found }) => found)
  for (const { api, peer } of existing) if (await isInUse(api, peer)) return
  for (const { api, peer, namespace } of existing) {
    await deletePeering(api, peer)
    cli.print(`Deleted the unused peering ${peer} in ${namespace}\n`)
  }
}

/** `ExportedServices` includes what the entry `exported-services` names. */
async function isInUse(api: AgentApi, peer: string): Promise<boolean> {
  const found = await findPeering(api, peer)
  return [found?.SharedNames, found?.Exports, found?.StreamStatus.ExportedServices].some(
    (names) => names && names.length > 0,
  )
}
