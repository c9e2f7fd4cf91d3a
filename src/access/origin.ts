/**
 * Which cluster may delete this datacenter's policies, roles and global tokens by replication. A table's origin is the ID of
 * the cluster that it was copied from, or one of the values below.
 */
import { originOf, setOrigin } from '../ports/origin.ts'
import type { Registry } from '../ports/registry.ts'

type Store = Pick<Registry, 'state' | 'write'>
const kinds = ['policies', 'roles', 'tokens'] as const
type Kind = (typeof kinds)[number]

/** The datacenter was a primary last. */
const own = 'own'
/** An operator has given up the own records before any cluster asked. */
const givenUp = 'given up'
/** Followed by the ID of the cluster that waits. A consent is for that one, so that none is left over for the next. */
const asking = 'asking '

export const hasOwnRecords = (state: Store['state'], kind: Kind): boolean => originOf(state, kind) === own

export async function markOwnRecords(registry: Store): Promise<void> {
  for (const kind of kinds) await setOrigin(registry, kind, own)
}

export interface Offer {
  readonly cluster: string
  /** Copying would delete something. */
  readonly hasLosses: boolean
  /** The cluster has some of the same records, besides the built-in ones. */
  isRelated(): boolean
}

/** Whether the table may be copied from this cluster. If not, it waits for `acceptPrimaryRecords`. */
export async function mayCopy(registry: Store, kind: Kind, offer: Offer): Promise<boolean> {
  const { state } = registry
  const origin = originOf(state, kind)
  // Backups, and the data of Consul and 0.11.0, have no origin. Only a primary has had a bootstrap.
  const isCopy =
    origin === undefined
      ? state.access.bootstrappedAt === 0 || offer.isRelated()
      : origin === offer.cluster || origin === givenUp
  const isAllowed = isCopy || !offer.hasLosses
  await setOrigin(registry, kind, isAllowed ? offer.cluster : asking + offer.cluster)
  return isAllowed
}

export async function acceptPrimaryRecords(registry: Store): Promise<void> {
  for (const kind of kinds) {
    const origin = originOf(registry.state, kind)
    if (origin === own) await setOrigin(registry, kind, givenUp)
    else if (origin?.startsWith(asking)) await setOrigin(registry, kind, origin.slice(asking.length))
  }
}
