/** What a server runs when ACLs are enabled. */
import { serverRowsMax } from '../../access/denial-table.ts'
import type { AccessControl } from '../../api/rights.ts'
import type { AgentTokens } from '../../ports/agent-tokens.ts'
import type { FeatureOnServer, ServerPorts } from '../feature.ts'
import { keepAccess } from './access-keeper.ts'
import { aclSettings } from './acl-settings.ts'
import { Denials } from './denials/recorder.ts'
import { aclHandlers } from './handlers.ts'
import { whyOff } from './login/auth-methods.ts'
import { replicateAccess } from './replication.ts'
import { withAcl } from './settings.ts'
import { accessControl, observeTokens } from './tokens/agent-callers.ts'
import { serverCallers } from './tokens/server-callers.ts'

export interface ServerAccess extends FeatureOnServer {
  readonly control: AccessControl
}

export function openServerAccess(server: Omit<ServerPorts, 'callerOf'>, tokens: AgentTokens): ServerAccess {
  const { tools, registry, replicator } = server
  const config = withAcl(server.config)
  const { clock } = tools
  const aclLog = tools.log.child({ area: 'acl' })
  const log = tools.log.child({ area: 'server' })
  const denials = new Denials(config.nodeName, serverRowsMax, clock)
  const usage = observeTokens(config, aclLog, denials)
  const replication = replicator && replicateAccess(replicator, registry, config.acl)
  const methods = registry.state.access.all('authMethods')
  server.conditions.add(() => {
    const message = methods
      .run()
      .value.flatMap((method) => whyOff(method) ?? [])
      .join('. ')
    return message === '' ? [] : [{ code: 'auth-method-off', message }]
  })
  const callers = serverCallers(registry, { config, tokens, usage, clock, log: aclLog })
  const isSecondary = config.primaryDatacenter !== config.datacenter
  return {
    control: {
      ...accessControl(config, callers, denials),
      isSecondary,
      followsState: !usage && !isSecondary,
    },
    handlers: aclHandlers(aclSettings(config, { usage, replication }), denials),
    whileLeader: (repeat) => repeat(keepAccess({ registry, clock, log, replication }, config)),
  }
}
