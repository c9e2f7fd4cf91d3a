/** The two peerings through which `services share` connects two namespaces. They serve both directions. */
import type { Peering } from '../../../../sdk/src/index.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { readNamespace } from '../namespace/read.ts'
import { createToken, deletePeering, listPeerings, useToken } from './requests.ts'

/** One namespace, and its peering to the other. */
export interface Half {
  readonly namespace: string
  readonly api: AgentApi
  /** The name of the peering. */
  readonly peer: string
  readonly found: Peering | undefined
  /** The namespace's peerings to anywhere else. */
  readonly others: readonly Peering[]
}

export interface Pair {
  /** Where the service is registered. */
  readonly source: Half
  readonly target: Half
}

const peerPrefix = 'ns-'
/** The name of a peering is a DNS label. */
const namespaceLengthMax = 63 - peerPrefix.length

export async function expectPairable(api: AgentApi, from: string, to: string): Promise<void> {
  if (from === to) throw new CliError(`-from and -to are both ${from}; name two namespaces`)
  for (const name of [from, to]) {
    if (name.length > namespaceLengthMax)
      throw new CliError(
        `The namespace ${name} has more than ${namespaceLengthMax} characters; peer it under a shorter name with 'peering generate-token' and 'peering establish'`,
      )
    await readNamespace(api, name)
  }
}

export async function readPair(api: AgentApi, from: string, to: string): Promise<Pair> {
  return { source: await readHalf(api, from, to), target: await readHalf(api, to, from) }
}

async function readHalf(asGiven: AgentApi, namespace: string, other: string): Promise<Half> {
  const api = asGiven.withNamespace(namespace)
  const peer = peerPrefix + other
  const all = await listPeerings(api)
  const found = all.find(({ Name }) => Name === peer)
  return { namespace, api, peer, found, others: all.filter((each) => each !== found) }
}

const dials = (dialer: Half, acceptor: Half): boolean =>
  acceptor.found !== undefined && dialer.found?.PeerID === acceptor.found.ID

/**
 * Anybody can call a peering to another cluster `ns-dev`. Going by the name alone, the command would export
 * the service to that cluster, or cut its link. A peering that is PENDING or TERMINATED leads nowhere, and
 * is what an interrupted run leaves behind.
 */
export function expectOwnPair({ source, target }: Pair): void {
  if (dials(source, target) || dials(target, source)) return
  for (const [{ namespace, peer, found }, other] of [
    [source, target],
    [target, source],
  ] as const) {
    if (!found || found.State === 'PENDING' || found.State === 'TERMINATED') continue
    throw new CliError(
      `The peering ${peer} in ${namespace} does not lead to the namespace ${other.namespace}. Nothing was changed. If it is no longer needed, run 'peering delete -namespace=${namespace} -name=${peer}'`,
    )
  }
}

export const isConnected = ({ source, target }: Pair): boolean =>
  source.found?.State === 'ACTIVE' && target.found?.State === 'ACTIVE'

/** Existing roles stay. Otherwise the source accepts. */
export async function connect({ source, target }: Pair): Promise<void> {
  const isPending = ({ found }: Half): boolean => found?.State === 'PENDING'
  const targetAccepts = dials(source, target) || (isPending(target) && !isPending(source))
  const [acceptor, dialer] = targetAccepts ? [target, source] : [source, target]
  // If both sides have issued a token, one must give up its role. It has never had a link, so it loses nothing.
  const hasLists = Boolean(dialer.found?.SharedNames?.length || dialer.found?.Exports?.length)
  if (isPending(dialer) && !hasLists) await deletePeering(dialer.api, dialer.peer)
  const PeeringToken = await createToken(acceptor.api, { PeerName: acceptor.peer })
  await useToken(dialer.api, { PeerName: dialer.peer, PeeringToken })
}
