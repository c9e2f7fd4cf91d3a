/** Reads the members in the states that others send. Decoding tags is the main cost, so it happens at most once for each. */
import type { PoolMember, PoolSettings } from '../ports.ts'
import { formatIp } from '../../base/ip.ts'
import { peerStates, type NodeState } from '../wire/swim-messages.ts'
import { describe, describeCandidate, refusalReason, type Candidate } from './admission.ts'
import type { Context } from './context.ts'
import type { Peer, Roster } from './roster.ts'

interface Parts {
  readonly context: Pick<Context, 'read'>
  readonly name: string
  readonly refuse: PoolSettings['refuse']
  readonly refuseUnion: PoolSettings['refuseUnion']
}

export class RemoteStates {
  readonly #parts: Parts
  readonly #roster: Roster
  readonly #decoded = new WeakMap<NodeState, Candidate | undefined>()

  constructor(parts: Parts, roster: Roster) {
    this.#parts = parts
    this.#roster = roster
  }

  /** Undefined if the address is unusable. */
  read(node: NodeState): Candidate | undefined {
    const known = this.#roster.get(node.name)
    if (known && isUnchanged(known, node)) return known
    return this.#decoded.getOrInsertComputed(node, () =>
      this.#parts.context.read({ ...node, node: node.name }),
    )
  }

  liveMembers(nodes: readonly NodeState[]): readonly PoolMember[] {
    return nodes
      .filter(isAlive)
      .flatMap((node) => this.read(node) ?? [])
      .map(describeCandidate)
  }

  /**
   * Returns why this state must not be merged when joining: none of its live members can be admitted, or the
   * two pools cannot be combined. Individual members that cannot be admitted are skipped by the merge.
   * `deciding`: those of our members that can be a reason.
   */
  unionRefusalReason(nodes: readonly NodeState[], deciding = this.#roster.byAge()): string | undefined {
    let reason: string | undefined
    const theirs: PoolMember[] = []
    let isAnyAdmitted = false
    const refuse = (member: PoolMember): string | undefined => {
      theirs.push(member)
      const refusal = this.#parts.refuse(member)
      isAnyAdmitted ||= refusal === undefined
      return refusal
    }
    for (const node of nodes) {
      if (node.name === this.#parts.name || !isAlive(node)) continue
      const candidate = this.read(node)
      const refusal = candidate ? refusalReason(candidate, refuse) : 'its address is malformed'
      if (refusal !== undefined) reason ??= `${node.name} cannot be admitted: ${refusal}`
    }
    if (!isAnyAdmitted) return reason
    const ours = deciding.filter(({ state }) => state === 'alive')
    return this.#parts.refuseUnion?.(
      theirs,
      ours.map((peer) => describe(peer, 'alive')),
    )
  }
}

export const isAlive = ({ state }: NodeState): boolean => peerStates[state] === 'alive'

const isUnchanged = ({ address, meta, versions }: Peer, node: NodeState): boolean =>
  meta.equals(node.meta) &&
  address.port === node.port &&
  address.host === formatIp(node.addr) &&
  versions.every((version, at) => version === node.vsn[at])
