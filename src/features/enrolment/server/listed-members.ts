/** The gossip pool as the catalog of a secured cluster sees it: servers and enrolled hosts. A removed host still has the gossip key. */
import { serverOf } from '../../../agent/membership/tags.ts'
import { stopAll, type Stop } from '../../../base/stop.ts'
import type { MemberEvent, PoolMember } from '../../../gossip/index.ts'
import type { CatalogMembers } from '../../../server/leader/reconcile.ts'
import type { HostRow } from '../tables.ts'
import type { Parts } from './parts.ts'

export const memberOf = ({ name, nodeId }: HostRow, pool: Parts['pool']): PoolMember | undefined =>
  [pool.member(name)].find((member) => member?.tags['id'] === nodeId)

/** The members of the Raft group, in a stable order. */
export function groupMembers({ registry, pool }: Parts): PoolMember[] {
  const names = registry.raft().servers.map(({ node }) => node)
  return names.toSorted().flatMap((name) => pool.member(name) ?? [])
}

/** Hosts enrol by the hundred, and each comparison reads all members. */
const compareEveryMs = 200

export function listedMembers(
  pool: CatalogMembers,
  { ledger, keys, clock }: Pick<Parts, 'ledger' | 'keys' | 'clock'>,
): CatalogMembers {
  const isListed = (member: PoolMember): boolean =>
    serverOf(member)
      ? keys.isServer(member)
      : ledger.hostNamed(member.name)?.nodeId === (member.tags['id'] ?? '')
  const members = (): PoolMember[] => pool.members().filter(isListed)
  const onEvent = (listener: (event: MemberEvent) => void): Stop => {
    const shown = new Map(members().map((member) => [member.name, member]))
    const pass = (event: MemberEvent): void => {
      const { name } = event.member
      const former = shown.get(name)
      const stays = event.kind !== 'reap' && isListed(event.member)
      if (stays) shown.set(name, event.member)
      else shown.delete(name)
      if (stays) listener(event)
      else if (former) listener({ kind: 'reap', member: former })
    }
    let cancel: Stop | undefined
    const compare = (): void => {
      cancel = undefined
      for (const member of pool.members())
        if (isListed(member) !== shown.has(member.name)) pass({ kind: 'update', member })
    }
    return stopAll([
      pool.onEvent(pass),
      ledger.onChange(() => (cancel ??= clock.after(compareEveryMs, compare))),
      () => cancel?.(),
    ])
  }
  return {
    self: () => pool.self(),
    member: (name) => [pool.member(name)].find((member) => member && isListed(member)),
    members,
    onEvent,
    query: (query, listener) => pool.query(query, listener),
    forceLeave: (name, prune) => pool.forceLeave(name, prune),
  }
}
