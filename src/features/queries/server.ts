/** The server part of prepared queries. See `ServerFeature`. */
import type { FeatureOnServer } from '../feature.ts'
import { queryHandlers } from './api.ts'

export { queryMethods as consulMethods } from './consul-methods.ts'

export const open = async (): Promise<FeatureOnServer> => ({ handlers: queryHandlers })
