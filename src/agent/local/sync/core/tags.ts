/** With `EnableTagOverride`, tags have two writers. The agent sets them only to deliver a change of its own, and otherwise follows the catalog. */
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
    if (isSame && isPending) yield { kind: 'tags-acknowledged', serviceId, tags: own }
    else if (!isSame && !isPending) yield { kind: 'adopt-tags', serviceId, tags }
  }
}

export function* tagsAfterWrite({ change, keepsTags }: SentChange): Generator<SyncEffect> {
  if (change.kind === 'register' && change.service?.enableTagOverride && !keepsTags)
    yield { kind: 'tags-acknowledged', serviceId: change.service.id, tags: change.service.tags }
}
