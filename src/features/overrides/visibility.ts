/** Decides which overrides callers may see, and whether they also see token descriptions. */
import {
  readsTokens,
  seesNode,
  seesNodes,
  seesService,
  type Visibility,
} from '../../api/reading/visibility.ts'
import { mapFields } from '../../formats/msgpack/value.ts'
import { filterInSteps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { OverlayTarget } from '../../state/catalog/overlay.ts'
import type { OverrideRecord } from './record.ts'

export function sees(authorizer: Authorizer, { node, serviceName }: OverlayTarget): boolean {
  // A selector has no node.
  return (node === '' || seesNode(authorizer, node)) && seesService(authorizer, serviceName)
}

function withoutDescriptions(record: OverrideRecord): OverrideRecord {
  return { ...record, origins: mapFields(record.origins, (origin) => ({ ...origin, description: '' })) }
}

export const visibleOverrides: Visibility<readonly OverrideRecord[]> = {
  isOpenTo: (authorizer) =>
    readsTokens(authorizer) && seesNodes(authorizer) && authorizer.allowsAllBelow('service', 'read', ''),
  lacksRows: (all, part) => part.length < all.length,
  async partFor(all, authorizer) {
    const part = await filterInSteps(all, (record) => sees(authorizer, record))
    return readsTokens(authorizer) ? part : part.map(withoutDescriptions)
  },
}
