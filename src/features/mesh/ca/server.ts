/** The server part of the CA. See `ServerFeature`. */
import { TokenBucket, type Rate } from '../../../base/token-bucket.ts'
import type { RegistryContext } from '../../../api/reading/registry-context.ts'
import { bindFeatureRoutes, type BoundRoute, type Handlers } from '../../../api/routing/route.ts'
import type { Metrics } from '../../../domain/metrics.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import type { FeatureOnServer, ServerPorts } from '../../feature.ts'
import { meshSettings } from '../settings.ts'
import { activeRootOf, authorityIn, issuerOf } from './authority.ts'
import { settingsIn } from './configuration.ts'
import type { CaSettings } from './api/context.ts'
import { CertificateFiles } from './certificate-files.ts'
import { conditionsOf, promotionConditions, suppliedTo } from './expiry.ts'
import * as handlers from './api/handlers.ts'
import { CaManager } from './ca-manager.ts'
import { listMeshRoots } from './api/roots.ts'
import { agentRootsPath } from './paths.ts'
import { agentRoutes, serverRoutes } from './routes.ts'
import { expiryConditions } from './validity.ts'
import { Vaults } from './vaults.ts'

export { consulMethods } from './consul-methods.ts'

export function caHandlers(ca: CaSettings, metrics: Metrics): Handlers<RegistryContext> {
  return (core) => {
    const rate = (): Rate => {
      const perSecond = settingsIn(
        authorityIn(core.registry.state)?.configuration.config ?? {},
      ).CSRMaxPerSecond
      return { perSecond: perSecond || Infinity, burst: Math.max(1, perSecond) }
    }
    const signing = {
      bucket: new TokenBucket(core.clock, rate),
      signed: metrics.meter('mesh.ca.signed'),
      limited: metrics.meter('mesh.ca.rate_limited'),
    }
    const context = { ...core, ca, signing }
    // Agents serve this route from a cache, which they fill by requesting the same path.
    const forAgents = agentRoutes
      .filter(({ pattern }) => pattern === agentRootsPath)
      .map((route): BoundRoute => [route, (call) => listMeshRoots(context, call)])
    return [...bindFeatureRoutes(serverRoutes, handlers, context), ...forAgents]
  }
}

export async function open({
  config,
  registry,
  tools,
  tokens,
  conditions,
}: ServerPorts): Promise<FeatureOnServer> {
  const { enabled: isEnabled, caProvider, caConfig, credentialDirs } = settingsOf(config, meshSettings)
  const { primaryDatacenter } = config
  const { metrics, clock } = tools
  const initialConfig = JSON.parse(caConfig.reveal()) as Record<string, unknown>
  const vaults = new Vaults({ clock, wallNowMs: () => registry.nowMs(), credentialDirs, initialConfig })
  const keeper = new CaManager({
    ...tools,
    registry,
    primaryDatacenter,
    initial: { provider: caProvider, config: initialConfig },
    replicationToken: () => tokens?.get('replication') ?? '',
    vaults,
  })
  const ca: CaSettings = {
    isEnabled,
    primaryDatacenter,
    domain: config.dns.domain,
    problem: () => keeper.problem,
    ableToSign: (before, next) => keeper.ableToSign(before, next),
    vaults,
  }
  if (!isEnabled) return { handlers: caHandlers(ca, metrics) }
  const secondsUntil = (endMs: number | undefined): number | undefined =>
    endMs === undefined ? undefined : Math.floor((endMs - registry.nowMs()) / 1_000)
  metrics.gauge('mesh.active-root-ca.expiry', () =>
    secondsUntil(activeRootOf(authorityIn(registry.state))?.notAfterMs),
  )
  metrics.gauge('mesh.active-signing-ca.expiry', () =>
    secondsUntil(issuerOf(authorityIn(registry.state))?.certificate.validToDate.getTime()),
  )
  conditions.add(() => conditionsOf(authorityIn(registry.state), keeper, registry.nowMs()))
  if (primaryDatacenter === config.datacenter)
    conditions.add(() => promotionConditions(authorityIn(registry.state), registry.nowMs()))
  const files = new CertificateFiles(clock)
  conditions.add(() => expiryConditions(suppliedTo(authorityIn(registry.state), files), registry.nowMs()))
  return {
    handlers: caHandlers(ca, metrics),
    whileLeader: (repeat) => repeat(keeper.task()),
  }
}
