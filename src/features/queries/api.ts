/** Provides the handlers for the prepared query routes. Only servers load this file. */
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../api/routing/route.ts'
import * as handlers from './handlers.ts'
import { queryRoutes } from './routes.ts'
import { answerSearch } from './run.ts'

export type QueryApi = typeof handlers & { readonly answerSearch: typeof answerSearch }

export const queryHandlers: Handlers<RegistryContext> = (core) =>
  bindFeatureRoutes(queryRoutes, { ...handlers, answerSearch }, core)
