/** Entries are the same in all datacenters: the primary one takes every write, and the others copy from it. */
import { askInPrimary } from '../../../api/remote-datacenter.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Run } from '../../../api/routing/route.ts'

export interface MeshContext extends RegistryContext {
  readonly primaryDatacenter: string
  /** Of DNS. */
  readonly domain: string
}

/** In other datacenters, forwards the request to the servers of the primary one. */
export function inPrimary<Context extends Omit<MeshContext, 'domain'>>(run: Run<Context>): Run<Context> {
  return (context, call) => {
    const { registry, primaryDatacenter } = context
    return primaryDatacenter === registry.datacenter
      ? run(context, call)
      : askInPrimary(registry, primaryDatacenter, call.request)
  }
}
