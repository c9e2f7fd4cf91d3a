/** Explains to operators why their changes in the catalog are reverted. */
import { type CatalogChange, type NodeContents, compare } from './compare.ts'
import type { SyncLog } from './types.ts'

interface Comparison {
  readonly local: NodeContents
  /** What the catalog acknowledged so far; undefined: nothing since this agent started. */
  readonly before: NodeContents | undefined
  /** The changes to send after reading the catalog. */
  readonly changes: readonly CatalogChange[]
}

/**
 * Logs changes that others made to this node and that are about to be reverted. Does not log changes made on
 * this agent.
 */
export function reportForeign(log: SyncLog, { local, before, changes }: Comparison): void {
  // What already differed before the read was changed on this agent.
  const own = new Set(before && compare(local, before, true).flatMap(namesOf))
  const foreign = changes.map((change) => ({
    change,
    names: namesOf(change).filter((name) => !own.has(name)),
  }))
  const isRemoval = ({ change }: { readonly change: CatalogChange }): boolean =>
    change.kind.startsWith('deregister')
  const removed = foreign.filter(isRemoval)
  // At the first read, a difference may just as well come from this agent's new configuration.
  const corrected = before ? foreign.filter((each) => !isRemoval(each)) : []
  const [gone, changed] = [removed, corrected].map((list) => list.flatMap(({ names }) => names))
  if (gone?.length) {
    log.info(
      'removing catalog entries that are not registered with this agent; to keep them, use /v1/agent/service/register',
      { removed: gone },
    )
  }
  if (changed?.length) {
    log.info(
      'reverting changes to this node in the catalog; to make permanent changes, use /v1/agent/service/register',
      { corrected: changed },
    )
  }
}

/** Whether an entry may seem to be missing only because the token cannot read it. */
export function mayBeUnreadable(change: CatalogChange, known: NodeContents): boolean {
  if (change.kind !== 'register' && change.kind !== 'register-node') return false
  const service = change.kind === 'register' ? change.service : undefined
  // A token that cannot see the node sees none of its checks either.
  return service ? !known.services.has(service.id) : !known.node
}

export function namesOf(change: CatalogChange): string[] {
  switch (change.kind) {
    case 'register-node':
      return [`node ${change.node.name}`]
    case 'register': {
      const checks = change.checks.map(({ id }) => `check ${id}`)
      return change.service ? [`service ${change.service.id}`, ...checks] : checks
    }
    case 'deregister-service':
      return [`service ${change.id}`]
    case 'deregister-check':
      return [`check ${change.id}`]
  }
}
