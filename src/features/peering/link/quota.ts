/** The room for the imports of one namespace. */
import { defaultNamespace } from '../../../domain/namespace.ts'
import type { Namespaces } from '../../../ports/namespaces.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Usage } from '../core/import-plan.ts'
import { importTable } from '../state/imports.ts'
import { peeringTable } from '../state/peerings.ts'

/** The part of a namespace's quota for all of its imports. */
const quotaShare = 1 / 4

export interface ImportQuota {
  /** As it will be after writes that add so many bytes. */
  usageAfter(growth: number): Usage
  /** How many peers share it. */
  peerCount(): number
}

export function importQuota(
  registry: Pick<Registry, 'state' | 'namespace'>,
  namespaces: Pick<Namespaces, 'usageOf'>,
): ImportQuota {
  return {
    usageAfter(growth) {
      const own = namespaces.usageOf(registry.namespace)
      const quotas = [own, namespaces.usageOf(defaultNamespace)].flatMap((each) => each ?? [])
      // Other records may have filled the registry. That must stop additions, but not replacements.
      const ofRegistry = Math.max(0, Math.min(...quotas.map((each) => each.limitBytes - each.usedBytes)))
      return {
        limitBytes: (own?.limitBytes ?? 0) * quotaShare,
        importedBytes: registry.state.table(importTable).rows().bytes + growth,
        freeBytes: ofRegistry - growth,
      }
    },
    peerCount: () => registry.state.table(peeringTable).rows().size,
  }
}
