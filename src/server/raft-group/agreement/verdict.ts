/** Judges this server's state by the hashes of the other servers. Pure. */
import type { Configuration, LogIndex, ServerId } from '../../../raft/index.ts'
import { majorityOf } from '../server-health.ts'
import type { Sample } from './peers.ts'

export interface Verdict {
  /** `outvoted`: a majority of the voters shares another hash. `disputed`: hashes differ, and none has a majority. */
  readonly is: 'agreed' | 'outvoted' | 'disputed'
  readonly index: LogIndex
  /** The servers that could be compared, and those of them with another hash. */
  readonly compared: readonly ServerId[]
  readonly differing: readonly ServerId[]
}

/** Uses the newest index that most servers have a hash for. Undefined if no other server has any of ours. */
export function verdictOn(
  self: ServerId,
  samples: ReadonlyMap<ServerId, readonly Sample[]>,
  { servers }: Configuration,
): Verdict | undefined {
  const hashes = new Map([...samples].map(([id, each]) => [id, new Map(each)]))
  const hashOf = (id: ServerId, index: LogIndex): string | undefined => hashes.get(id)?.get(index)
  const [best] = (samples.get(self) ?? [])
    .map(([index]) => ({
      index,
      compared: [...hashes.keys()].filter((id) => hashOf(id, index) !== undefined),
    }))
    .toSorted((a, b) => b.compared.length - a.compared.length || b.index - a.index)
  if (!best || best.compared.length < 2) return undefined
  const own = hashOf(self, best.index)
  const differing = best.compared.filter((id) => hashOf(id, best.index) !== own)
  const votes = servers.filter(({ voter }) => voter).map(({ id }) => hashOf(id, best.index))
  const winner = votes.find(
    (hash) =>
      hash !== undefined && votes.filter((other) => other === hash).length >= majorityOf(votes.length),
  )
  const is =
    differing.length === 0 || winner === own ? 'agreed' : winner === undefined ? 'disputed' : 'outvoted'
  return { ...best, is, differing }
}
