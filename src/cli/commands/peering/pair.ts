/** The two peerings through which `services share` connects two namespaces. They serve both directions. */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Namespace, Peering } from '../../../../sdk/src/gen/api.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'
import { readNamespace } from '../namespace/read.ts'
import { createToken, deletePeering, listPeerings, useToken } from './requests.ts'

/** One namespace, and its peering to the other. */
export interface Half {
  readonly namespace: string
  readonly isProduction: boolean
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

/** Refuses peerings that have the names of the pair, but lead elsewhere. */
export async function openPair(api: AgentApi, from: string, to: string): Promise<Pair> {
  if (from === to) throw new CliError(`-from and -to are both ${from}; name two namespaces`)
  const source = await readPairable(api, from)
  const target = await readPairable(api, to)
  return readPair({ source: sideOf(api, source, target), target: sideOf(api, target, source) })
}

function readPairable(api: AgentApi, name: string): Promise<Namespace> {
  if (name.length > namespaceLengthMax)
    throw new CliError(
      `The namespace ${name} has more than ${namespaceLengthMax} characters; peer it under a shorter name with 'peering generate-token' and 'peering establish'`,
    )
  return readNamespace(api, name)
}

type Side = Omit<Half, 'found' | 'others'>

const sideOf = (api: AgentApi, own: Namespace, other: Namespace): Side => ({
  namespace: own.Name,
  isProduction: own.Production === true,
  api: api.withNamespace(own.Name),
  peer: peerPrefix + other.Name,
})

async function readPair({ source, target }: { readonly source: Side; readonly target: Side }): Promise<Pair> {
  const read = async (): Promise<Pair> => ({ source: await readHalf(source), target: await readHalf(target) })
  const first = await read()
  // A parallel run may have created both halves between the two reads.
  const pair = strangerIn(first) ? await read() : first
  const stranger = strangerIn(pair)
  if (!stranger) return pair
  const { namespace, peer } = stranger
  throw new CliError(
    `The peering ${peer} in ${namespace} does not lead to the namespace ${peer.slice(peerPrefix.length)}. Nothing was changed. If it is no longer needed, run 'peering delete -namespace=${namespace} -name=${peer}'`,
  )
}

async function readHalf(side: Side): Promise<Half> {
  const all = await listPeerings(side.api)
  const found = all.find(({ Name }) => Name === side.peer)
  return { ...side, found, others: all.filter((each) => each !== found) }
}

const dials = (dialer: Half, acceptor: Half): boolean =>
  acceptor.found !== undefined && dialer.found?.PeerID === acceptor.found.ID

/**
 * Anybody can call a peering to another cluster `ns-dev`. Going by the name alone, the command would export
 * the service to that cluster, or cut its link. A peering that is PENDING or TERMINATED leads nowhere, and
 * is what an interrupted run leaves behind.
 */
function strangerIn({ source, target }: Pair): Half | undefined {
  if (dials(source, target) || dials(target, source)) return undefined
  return [source, target].find(
    ({ found }) => found && found.State !== 'PENDING' && found.State !== 'TERMINATED',
  )
}

export const isConnected = ({ source, target }: Pair): boolean =>
  source.found?.State === 'ACTIVE' && target.found?.State === 'ACTIVE'

const attemptsMax = 5
/** A link between namespaces takes a fraction of this. Each run waits up to twice as long, so that they do not collide again. */
const linkWaitMs = 2_000
const pollMs = 100

/** What a run gets if another has replaced its token, or has given its namespace the other role. */
const lostRaceCodes: ReadonlySet<string | undefined> = new Set(['access.refused', 'api.bad-request'])

/**
 * Pipelines share several services at once. Each run then creates a token, which invalidates those of the others, and a
 * slow run may store a secret that has been replaced since. So every run checks the link after its own writes, and
 * tries again unless it works, whoever has made it.
 */
export async function connect(first: Pair): Promise<void> {
  let pair = first
  for (let attempt = 1; ; attempt++) {
    const refusal = await exchangeToken(pair).catch((error: unknown) => {
      if (error instanceof CliError && lostRaceCodes.has(error.errorCode)) return error
      throw error
    })
    const before = pair
    pair = await untilConnected(pair)
    if (isConnected(pair)) return
    const isAlone = refusal !== undefined && isUnchanged(before, pair)
    if (refusal && (isAlone || attempt === attemptsMax)) throw refusal
    // The last step of the command reports why a link does not come up.
    if (attempt === attemptsMax) return
  }
}

const isUnchanged = (before: Pair, after: Pair): boolean =>
  (['source', 'target'] as const).every(
    (side) => before[side].found?.ModifyIndex === after[side].found?.ModifyIndex,
  )

async function untilConnected(sides: Pair): Promise<Pair> {
  const endMs = performance.now() + linkWaitMs * (1 + Math.random())
  for (; ; await sleep(pollMs)) {
    const pair = await readPair(sides)
    if (isConnected(pair) || performance.now() > endMs) return pair
  }
}

/** Existing roles stay. Otherwise the source accepts. */
async function exchangeToken({ source, target }: Pair): Promise<void> {
  const isPending = ({ found }: Half): boolean => found?.State === 'PENDING'
  const targetAccepts = dials(source, target) || (isPending(target) && !isPending(source))
  const [acceptor, dialer] = targetAccepts ? [target, source] : [source, target]
  // If both sides have issued a token, one must give up its role. It has never had a link, so it loses nothing.
  const hasLists = Boolean(dialer.found?.SharedNames?.length || dialer.found?.Exports?.length)
  if (isPending(dialer) && !hasLists) await deletePeering(dialer.api, dialer.peer)
  const PeeringToken = await createToken(acceptor.api, { PeerName: acceptor.peer })
  await useToken(dialer.api, { PeerName: dialer.peer, PeeringToken })
}
