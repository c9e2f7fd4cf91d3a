/** The server part of intentions. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { inPrimary } from '../entries/primary.ts'
import { isMeshEnabled, meshDisabled } from '../settings.ts'
import type { DefaultPolicy } from './intention.ts'
import { refusal } from './parameters.ts'
import * as reads from './reads.ts'
import { intentionRoutes } from './routes.ts'
import { ownDefaultPolicy } from './settings.ts'
import * as writes from './writes.ts'

export { intentionMethods as consulMethods } from './consul-methods.ts'

const api = {
  ...reads,
  replayChange: writes.replayChange,
  putByNames: inPrimary(writes.putByNames),
  deleteByNames: inPrimary(writes.deleteByNames),
  createWithId: inPrimary(writes.createWithId),
  updateById: inPrimary(writes.updateById),
  deleteById: inPrimary(writes.deleteById),
}

export type IntentionApi = typeof api

interface IntentionOptions {
  /** If absent, this datacenter is the primary. */
  readonly primaryDatacenter?: string
  /** If absent, the ACL default policy also applies to intentions. */
  readonly defaultPolicy?: DefaultPolicy | undefined
  /** The DNS domain. */
  readonly domain?: string
}

export function intentionHandlers(options: IntentionOptions = {}): Handlers<RegistryContext> {
  return (core) => {
    const { primaryDatacenter = core.registry.datacenter, defaultPolicy = core.defaultPolicy } = options
    return bindFeatureRoutes(intentionRoutes, api, {
      ...core,
      domain: 'consul',
      ...options,
      primaryDatacenter,
      defaultPolicy,
    })
  }
}

const disabled: Handlers<RegistryContext> = () =>
  intentionRoutes.map((route) => [route, () => Promise.reject(refusal(meshDisabled))])

export async function open({ config }: ServerPorts): Promise<FeatureOnServer> {
  const options = {
    primaryDatacenter: config.primaryDatacenter,
    defaultPolicy: ownDefaultPolicy(config),
    domain: config.dns.domain,
  }
  return { handlers: isMeshEnabled(config) ? intentionHandlers(options) : disabled }
}
