/**
 * With `EnableTagOverride`, tags have two writers: the agent, and a tool that writes to the catalog. If the
 * tool demotes a primary, the agent's next write must not bring the old tag back. So the agent sets tags only
 * while a change of its own is *pending*, that is, not yet in the catalog. Otherwise it follows the catalog.
 */
import { same, type NodeContents } from './compare.ts'
import type { SentChange, SyncEffect, SyncInputs } from './types.ts'

export function withTagIntent(sent: SentChange, { pendingTags }: SyncInputs): SentChange {
  const service = sent.change.kind === 'register' ? sent.change.service : undefined
  return service?.enableTagOverride && !pendingTags.has(service.id) ? { ...sent, keepsTags: true } : sent
}

export function* tagsAfterRead(
  found: NodeContents,
  { local, pendingTags }: SyncInputs,
): Generator<SyncEffect> {
  for (const { id: serviceId, tags: own, enableTagOverride } of local().services.values()) {
    const tags = enableTagOverride ? found.services.get(serviceId)?.tags : undefined
    if (!tags) continue
    const [isSame, isPending] = [same(tags, own), pendingTags.has(serviceId)]
    // Equal tags show that a pending change has arrived, even if its reply was lost. Different ones are the
    // tool's, unless the agent's own are still to be written.
    if (isSame && isPending) yield { kind: 'tags-acknowledged', serviceId, tags: own }
    else if (!isSame && !isPending) yield { kind: 'adopt-tags', serviceId, tags }
  }
}

/**
 * A write that kept the catalog's tags has not delivered ours, which may have changed while it was in flight.
 */
export function* tagsAfterWrite({ change, keepsTags }: SentChange): Generator<SyncEffect> {
  if (change.kind === 'register' && change.service?.enableTagOverride && !keepsTags)
    yield { kind: 'tags-acknowledged', serviceId: change.service.id, tags: change.service.tags }
}
