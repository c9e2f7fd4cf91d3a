/**
 * Which members a short join carries. The whole state of a large pool takes a server many milliseconds, for each of thousands of
 * newcomers. So it sends only the members that decide about the join, and a few from which the newcomer can get the rest.
 */
import type { Address } from '../../base/address.ts'
import { shortJoinTag, type ShortJoinRules } from '../ports.ts'
import type { PushPull } from '../wire/frame.ts'
import { decodeSharedState } from '../wire/serf-messages.ts'
import type { NodeState } from '../wire/swim-messages.ts'
import { isAlive } from './remote-states.ts'
import { isDown, sameAddress, type Peer } from './roster.ts'
import { smallPoolMax } from './scaling.ts'
import type { Swim } from './swim.ts'

/** Joins are short from this many live members on. */
export const largePoolMin = 500
/** So many other members are named in a short answer. */
const sampleSize = 4

export interface ShortAnswer {
  /** The servers, and whoever has a name or an ID that is in the request. No other member can be a reason to refuse the join. */
  readonly deciding: readonly Peer[]
  readonly sample: readonly Peer[]
  /** The live members after this join. */
  readonly poolSize: number
}

export const acceptsPart = ({ userState }: PushPull): boolean =>
  decodeSharedState(userState)?.acceptsPart === true

/** Undefined if this join gets the whole state. */
export function shortAnswerTo(
  request: PushPull,
  swim: Pick<Swim, 'present' | 'find' | 'pick' | 'remote'>,
  { isServer, idOf }: ShortJoinRules,
): ShortAnswer | undefined {
  const { nodes } = request
  if (swim.present < largePoolMin || nodes.length > smallPoolMax || !acceptsPart(request)) return undefined
  const names = new Set(nodes.map(({ name }) => name))
  const ids = new Set(nodes.map((node) => idOf(swim.remote.read(node)?.tags ?? {})))
  ids.delete(undefined)
  const decides = ({ name, tags }: Peer): boolean => isServer(tags) || names.has(name) || ids.has(idOf(tags))
  const deciding = swim.find(names, ids)
  const isNew = (node: NodeState): boolean =>
    isAlive(node) && !deciding.some((peer) => peer.name === node.name && !isDown(peer))
  const poolSize = swim.present + nodes.filter(isNew).length
  return { deciding, sample: swim.pick(sampleSize, (peer) => !decides(peer)), poolSize }
}

/**
 * A restarted agent often has the pool from a saved member before it joins its servers. Reading that costs a server ten times as much
 * as an answer, and tells it nothing. Returns the members to send instead, or undefined if the contact needs all.
 */
export function shortRequestTo(
  contact: Address,
  swim: Pick<Swim, 'self' | 'present' | 'peers'>,
  { isServer }: ShortJoinRules,
): readonly Peer[] | undefined {
  if (swim.present < largePoolMin) return undefined
  const peers = swim.peers().filter((peer) => peer === swim.self || isServer(peer.tags))
  const server = peers.find((peer) => !isDown(peer) && sameAddress(peer.address, contact))
  return server?.tags[shortJoinTag] === undefined ? undefined : peers
}
