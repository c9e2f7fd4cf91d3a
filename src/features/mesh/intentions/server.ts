/** The server part of intentions. See `ServerFeature`. */
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type Handlers } from '../../../api/routing/route.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { inPrimary, meshContext, type MeshOptions } from '../entries/primary.ts'
import { isMeshEnabled, meshDisabled } from '../settings.ts'
import { listAllowed } from './list-allowed.ts'
import { refusal } from './parameters.ts'
import * as reads from './reads.ts'
import { intentionRoutes } from './routes.ts'
import { recordDefault, serverDefault } from './server-default.ts'
import * as writes from './writes.ts'

export { intentionMethods as consulMethods } from './consul-methods.ts'

const api = {
  ...reads,
  listAllowed,
  replayChange: writes.replayChange,
  putByNames: inPrimary(writes.putByNames),
  deleteByNames: inPrimary(writes.deleteByNames),
  createWithId: inPrimary(writes.createWithId),
  updateById: inPrimary(writes.updateById),
  deleteById: inPrimary(writes.deleteById),
}

export type IntentionApi = typeof api

export function intentionHandlers(options: MeshOptions = {}): Handlers<RegistryContext> {
  return (core) => bindFeatureRoutes(intentionRoutes, api, meshContext(core, options))
}

const disabled: Handlers<RegistryContext> = () =>
  intentionRoutes.map((route) => [route, () => Promise.reject(refusal(meshDisabled))])

export async function open({ config, registry, tools }: ServerPorts): Promise<FeatureOnServer> {
  const options = {
    primaryDatacenter: config.primaryDatacenter,
    defaultPolicy: serverDefault(config, registry.state),
    domain: config.dns.domain,
  }
  return {
    handlers: isMeshEnabled(config) ? intentionHandlers(options) : disabled,
    whileLeader: (repeat) => repeat(recordDefault(config, registry, tools.log)),
  }
}
