/** What servers need of intentions. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { isMeshEnabled, meshDisabled } from '../settings.ts'
import type { DefaultPolicy } from './intention.ts'
import { refusal } from './parameters.ts'
import * as reads from './reads.ts'
import { intentionRoutes } from './routes.ts'
import { ownDefaultPolicy } from './settings.ts'
import * as writes from './writes.ts'

export { intentionMethods as consulMethods } from './consul-methods.ts'

export type IntentionApi = typeof reads & typeof writes

/** The `defaultPolicy` that the handlers see is that of intentions. Without one of their own, it is that of access control. */
export function intentionHandlers(defaultPolicy?: DefaultPolicy): Handlers<RegistryContext> {
  return (core) =>
    bindFeatureRoutes(
      intentionRoutes,
      { ...reads, ...writes },
      { ...core, ...(defaultPolicy && { defaultPolicy }) },
    )
}

const disabled: Handlers<RegistryContext> = () =>
  intentionRoutes.map((route) => [route, () => Promise.reject(refusal(meshDisabled))])

export async function open({ config }: ServerPorts): Promise<FeatureOnServer> {
  return { handlers: isMeshEnabled(config) ? intentionHandlers(ownDefaultPolicy(config)) : disabled }
}
