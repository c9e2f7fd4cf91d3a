/** Config entries are the same in all datacenters: the primary accepts every write, and the others replicate from it. */
import { askInPrimary } from '../../../api/remote-datacenter.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Run } from '../../../api/routing/route.ts'

export interface MeshContext extends RegistryContext {
  readonly primaryDatacenter: string
  /** The DNS domain. */
  readonly domain: string
}

/** In a secondary datacenter, forwards the request to the primary datacenter's servers. */
export function inPrimary<Context extends Omit<MeshContext, 'domain'>>(run: Run<Context>): Run<Context> {
  return (context, call) => {
    const { registry, primaryDatacenter } = context
    return primaryDatacenter === registry.datacenter
      ? run(context, call)
      : askInPrimary(registry, primaryDatacenter, call.request)
  }
}

export interface MeshOptions {
  /** If absent, this datacenter is the primary. */
  readonly primaryDatacenter?: string
  /** The default for intentions. If absent, the ACL default policy applies. */
  readonly defaultPolicy?: () => MeshContext['defaultPolicy']
  readonly domain?: string
}

export function meshContext(core: RegistryContext, options: MeshOptions): MeshContext {
  const { primaryDatacenter = core.registry.datacenter, domain = 'consul' } = options
  return {
    ...core,
    primaryDatacenter,
    domain,
    get defaultPolicy() {
      return options.defaultPolicy?.() ?? core.defaultPolicy
    },
  }
}
