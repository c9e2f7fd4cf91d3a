/** Writes the records that a cluster needs exactly once. An upgraded or restored state may lack some of them. */
import { createClientAuthority } from '../../agent/tls/client-authority.ts'
import type { StateReader } from '../../state/index.ts'
import { formatFloor, noFloor } from '../quota/capacity.ts'
import type { Autopilot } from '../raft-group/autopilot.ts'
import type { ServerRegistry } from '../registry.ts'
import { createMeshRoot } from './mesh-root.ts'
import type { Job } from './passes.ts'

interface FoundingParts {
  readonly registry: Pick<ServerRegistry, 'state' | 'quota' | 'write' | 'newId' | 'nowMs'>
  readonly autopilot: Pick<Autopilot, 'settings'>
}

export function foundCluster(
  { registry, autopilot }: FoundingParts,
  { issuesCertificates }: { readonly issuesCertificates: boolean },
): Job {
  const { state } = registry
  return {
    purpose: "write the cluster's initial records",
    async run() {
      if (state.metadata('cluster-id') === undefined) {
        await registry.write({ type: 'set-metadata', key: 'quota-floor', value: formatFloor(noFloor) })
        await registry.write({ type: 'set-metadata', key: 'cluster-id', value: registry.newId() })
      }
      if (state.metadata('mesh-root') === undefined) {
        const value = await createMeshRoot(state.metadata('cluster-id') ?? '', registry.nowMs())
        await registry.write({ type: 'set-metadata', key: 'mesh-root', value })
      }
      if (issuesCertificates && state.metadata('client-authority') === undefined) {
        const value = await createClientAuthority()
        await registry.write({ type: 'set-metadata', key: 'client-authority', value })
      }
      if (state.autopilot().run().value === undefined) {
        await registry.write({ type: 'set-autopilot', settings: autopilot.settings, cas: 0 })
      }
      // Only a cluster that was upgraded from a release without quotas lacks the floor.
      const value = registry.quota.floorToRecord()
      if (value !== undefined) await registry.write({ type: 'set-metadata', key: 'quota-floor', value })
    },
  }
}

/** Whether the cluster has its ID and its root certificate. */
export function isFounded(state: Pick<StateReader, 'metadata'>): boolean {
  return state.metadata('cluster-id') !== undefined && state.metadata('mesh-root') !== undefined
}
