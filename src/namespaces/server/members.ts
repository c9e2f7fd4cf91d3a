/** The gossip pool as the catalog of a namespace sees it: only the members whose node it has. */
import { formatTag } from '../../agent/membership/tags.ts'
import { stopAll } from '../../base/stop.ts'
import type { PoolMember } from '../../gossip/index.ts'
import { asClientAgent } from '../../server/leader/catalog-member.ts'
import type { CatalogMembers } from '../../server/leader/reconcile.ts'
import { isAgentsNode } from '../../state/catalog/agent-nodes.ts'
import type { NamespaceRegistry } from './registry.ts'

/** False for Consul's agents. */
export const knowsNamespaces = ({ tags }: Pick<PoolMember, 'tags'>): boolean => formatTag in tags

export function membersIn(
  { state, namespace, newNodes }: Pick<NamespaceRegistry, 'state' | 'namespace' | 'newNodes'>,
  pool: CatalogMembers,
): CatalogMembers {
  const isListed = ({ name, host, tags }: PoolMember): boolean =>
    isAgentsNode(state.catalog, name, { id: tags['id'] ?? '', address: host })
  return {
    self: () => pool.self(),
    member: (name) => pool.member(name),
    members: () => pool.members().filter(isListed).map(shown),
    onEvent: (listener) =>
      stopAll([
        pool.onEvent((event) => {
          if (isListed(event.member)) listener({ ...event, member: shown(event.member) })
        }),
        newNodes.add((node) => {
          const member = pool.member(node)
          if (member && isListed(member)) listener({ kind: 'update', member: shown(member) })
        }),
      ]),
    // The only query is the request to sync, which thus concerns this namespace alone.
    query: (query, listener) => pool.query({ ...query, payload: Buffer.from(namespace) }, listener),
    async forceLeave() {},
  }
}

function shown(member: PoolMember): PoolMember {
  // A downgraded agent is alive, but no longer runs its checks here. Its dead instances would stay healthy.
  const isUnchecked = (member.status === 'alive' || member.status === 'leaving') && !knowsNamespaces(member)
  const host = asClientAgent(member)
  return isUnchecked ? { ...host, status: 'failed' } : host
}
