import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import type { Hub } from '../link/hub.ts'
import type { Links } from '../link/links.ts'

export interface PeeringContext extends RegistryContext {
  readonly links: Links
  readonly hub: Hub
}
