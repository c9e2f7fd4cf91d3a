/** This release works beside the one before it, and beside Consul. Older agents may fail in any way, so they are named. */
import { formatTag, releaseTag } from '../../agent/membership/tags.ts'
import { listSome } from '../../base/list-some.ts'
import type { Condition } from '../../domain/condition.ts'
import type { GossipPool, PoolMember } from '../../gossip/index.ts'

const oldestMinor = 12
const namesMax = 10

/** Consul has neither tag, and the first releases have only the format. */
function isTooOld({ status, tags }: PoolMember): boolean {
  const [major = 0, minor = 0] = (tags[releaseTag] ?? '').split('.').map(Number)
  return status === 'alive' && tags[formatTag] !== undefined && major === 0 && minor < oldestMinor
}

/** `wan` adds the servers of other datacenters. */
export function agentsTooOld(pools: {
  readonly lan: Pick<GossipPool, 'members'>
  readonly wan?: Pick<GossipPool, 'members' | 'self'> | undefined
}): readonly Condition[] {
  const { lan, wan } = pools
  const remote = wan?.members().filter(({ tags }) => tags['dc'] !== wan.self().tags['dc']) ?? []
  const names = [...lan.members(), ...remote].flatMap((member) => (isTooOld(member) ? member.name : []))
  if (names.length === 0) return []
  names.sort()
  const problem = `agents older than 0.${oldestMinor}.0 are not supported beside this release`
  const remedy = `upgrade ${listSome(names, namesMax)}; 'proconsul members -detailed' shows each release`
  return [{ code: 'agents-too-old', message: `${problem}; ${remedy}`, affected: names }]
}
