/** The server part of the mesh's catalog views. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type BoundRoute, type Handlers } from '../../../api/routing/route.ts'
import { registryRoutes } from '../../../api/routing/routes.ts'
import type { FeatureOnServer } from '../../feature.ts'
import * as handlers from './handlers.ts'
import { meshCatalogRoutes } from './routes.ts'

export const meshCatalogHandlers: Handlers<RegistryContext> = (core) => [
  ...bindFeatureRoutes(meshCatalogRoutes, handlers, core),
  ...registryRoutes.flatMap((route): readonly BoundRoute[] => {
    const run = handlers.replacements.get(route.handler)
    return run ? [[route, (call) => run(core, call)]] : []
  }),
]

export const open = async (): Promise<FeatureOnServer> => ({ handlers: meshCatalogHandlers })
