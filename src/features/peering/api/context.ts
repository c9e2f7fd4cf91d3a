import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Diagnosis } from '../link/conditions.ts'
import type { Hub } from '../link/hub.ts'
import type { Links } from '../link/links.ts'
import type { PeeringStore } from '../link/store.ts'

export interface PeeringContext extends RegistryContext {
  readonly peerings: Pick<PeeringStore, 'all' | 'get' | 'exportsOf'>
  readonly links: Pick<Links, 'linkOf'>
  readonly diagnosis: Pick<Diagnosis, 'causeOf'>
  readonly hub: Pick<
    Hub,
    'isEnabled' | 'host' | 'port' | 'serverCount' | 'count' | 'withinLimit' | 'addresses'
  >
}

export interface ExportsContext extends RegistryContext {
  readonly primaryDatacenter: string
}
