/** The steps in which the gossip key and the cluster key are replaced. Pure. */
import type { Unstamped } from '../../../state/schema/table.ts'
import type { Security } from '../tables.ts'
import type { Report } from './reports.ts'

type Row = Unstamped<Security>

/** All agents learn a new gossip key, then use it, then drop the others. An agent one step apart still understands them. */
export function withNewGossipKey(row: Row, key: Row['gossipKeys'][number]): Row {
  const kept = row.step === 'adding' ? row.gossipKeys.slice(0, -1) : row.gossipKeys.slice(0, 2)
  return { ...row, gossipKeys: [...kept, key], step: 'adding', generation: row.generation + 1 }
}

/** The cluster key behind the gossip key that will remain. */
export const newestKeyOf = ({ gossipKeys, step }: Row): string =>
  gossipKeys.at(step === 'adding' ? -1 : 0)?.clusterKey ?? ''

export function afterStep(row: Row): Row {
  const { gossipKeys: keys, step } = row
  const next = { ...row, generation: row.generation + 1 }
  return step === 'adding'
    ? { ...next, gossipKeys: [...keys.slice(-1), ...keys.slice(0, -1)], step: 'using' }
    : { ...next, gossipKeys: keys.slice(0, 1), step: 'settled' }
}

type Keys = Pick<Report, 'keys' | 'needed'>

/**
 * What the leader does about the first key in its file. Gossip can move to it once every server presents it. The other secrets
 * wait until no server trusts another key: until then, a thief could connect as a server, and read the new ones.
 */
export function nextMove(
  row: Row,
  first: string,
  reports: readonly Keys[],
): 'replace secrets' | 'move gossip' | undefined {
  if (!reports.every(({ keys }) => keys[0] === first)) return undefined
  if (reports.every(({ keys }) => keys.length === 1))
    return row.clusterKey === first ? undefined : 'replace secrets'
  return newestKeyOf(row) === first ? undefined : 'move gossip'
}

export function stageOf(row: Row, reports: readonly Keys[]): 'settled' | 'adding' | 'added' | 'removing' {
  const successor = reports.flatMap(({ keys }) => keys).find((key) => key !== row.clusterKey)
  if (!successor) return 'settled'
  const hasDropped = ({ keys }: Keys): boolean => keys.length === 1 && keys[0] === successor
  const needsOnlyNew = ({ keys, needed }: Keys): boolean =>
    keys[0] === successor && needed.join() === successor
  if (reports.some(hasDropped)) return 'removing'
  return reports.every(needsOnlyNew) ? 'added' : 'adding'
}
