/** What a server runs while access control is enabled. */
import type { AccessControl } from '../../api/rights.ts'
import { stopAll } from '../../base/stop.ts'
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { keepAccess } from './access-keeper.ts'
import { aclSettings } from './acl-settings.ts'
import { aclHandlers } from './handlers.ts'
import { whyOff } from './login/auth-methods.ts'
import { replicatorOf } from './replication.ts'
import { withAcl } from './settings.ts'
import { accessControl, observeTokens } from './tokens/agent-callers.ts'
import { serverCallers } from './tokens/server-callers.ts'

export interface ServerAccess extends FeatureOnServer {
  readonly control: AccessControl
}

export function openServerAccess(server: Omit<ServerPorts, 'callerOf'>, tokens: AgentTokens): ServerAccess {
  const { tools, registry } = server
  const config = withAcl(server.config)
  const { clock } = tools
  const aclLog = tools.log.child({ area: 'acl' })
  const log = tools.log.child({ area: 'server' })
  const usage = observeTokens(config, aclLog)
  const replicator = replicatorOf({ ...tools, registry, tokens, log }, config)
  const methods = registry.state.access.all('authMethods')
  server.conditions.add(() => {
    const message = methods
      .run()
      .value.flatMap((method) => whyOff(method, registry.state.formatLevel) ?? [])
      .join('. ')
    return message === '' ? [] : [{ code: 'auth-method-off', message }]
  })
  const callers = serverCallers(registry, { config, tokens, usage, clock, log: aclLog })
  const followsState = !usage && config.primaryDatacenter === config.datacenter
  return {
    control: { ...accessControl(config, callers), followsState },
    handlers: aclHandlers(aclSettings(config, { usage, replicator })),
    whileLeader: (repeat) =>
      stopAll([repeat(keepAccess({ registry, clock, log }, config)), replicator?.start()]),
  }
}
