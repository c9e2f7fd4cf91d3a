/** What servers need to show the mesh in the catalog. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import type { FeatureOnServer } from '../../feature.ts'
import * as handlers from './handlers.ts'
import { meshCatalogRoutes } from './routes.ts'

export const meshCatalogHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(meshCatalogRoutes, handlers, core)

export const open = async (): Promise<FeatureOnServer> => ({ handlers: meshCatalogHandlers })
