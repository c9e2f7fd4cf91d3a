/** Chooses where a server looks up tokens: in its own state, in the primary datacenter, or in both. */
import { silentLogger } from '../../../base/logger.ts'
import type { Callers } from '../../../ports/access.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { ApiHandler } from '../../../ports/request.ts'
import { forAgent, type AgentCallersParts } from './agent-callers.ts'
import { PrimaryFallback } from './primary-fallback.ts'
import { RemoteCallers } from './remote-token-resolver.ts'
import { StateCallers } from './token-resolver.ts'

export function serverCallers(registry: Registry, parts: AgentCallersParts): Callers {
  const { acl, datacenter, primaryDatacenter } = parts.config
  const { clock, log } = parts
  const wallNowMs = (): number => registry.nowMs()
  const copies = (): StateCallers => new StateCallers({ registry, log, wallNowMs }, acl)
  if (primaryDatacenter === datacenter) return forAgent(copies(), parts)
  const ask: ApiHandler = (request) => registry.inDatacenter(primaryDatacenter, request)
  const remote = new RemoteCallers({ ask, clock, log, wallNowMs }, parts.config)
  // Tokens that were replicated before replication was disabled may be stale, so the primary datacenter decides.
  if (!acl.replicatesTokens) return forAgent(remote, parts)
  // A lagging server in the primary may still have a token that is already deleted here. Replication logs any outage.
  const primary = new RemoteCallers(
    { ask, clock, log: silentLogger, wallNowMs },
    { datacenter, acl: { ...acl, cacheMs: 0, downPolicy: 'deny' }, needsCurrent: true },
  )
  return forAgent(new PrimaryFallback({ copies: copies(), untilCopied: remote, primary, clock }), parts)
}
