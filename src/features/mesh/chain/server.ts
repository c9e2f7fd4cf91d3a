/** The server part of discovery chains and defaults. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import type { FeatureOnServer } from '../../feature.ts'
import * as handlers from './handlers.ts'
import { chainRoutes } from './routes.ts'

export { chainMethods as consulMethods } from './consul-methods.ts'

export const chainHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(chainRoutes, handlers, core)

export const open = async (): Promise<FeatureOnServer> => ({ handlers: chainHandlers })
