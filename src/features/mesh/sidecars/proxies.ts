/** Merges defaults and exposed check paths into this agent's proxy registrations. */
import type { LocalServices } from '../../../agent/local/local-services.ts'
import type { Completer, Redirect } from '../../../agent/local/service-table.ts'
import { portsOf } from '../../../agent/local/sidecars.ts'
import { listSome } from '../../../base/list-some.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { proxyWarnings } from '../../../consul-json/proxy-advice.ts'
import { meshFault, unsupportedSetting } from '../../../consul-json/proxy-rules.ts'
import { lastKnown } from '../../../follow/copy.ts'
import { createFollow, decodeJson } from '../../../follow/follow.ts'
import { SharedReplicas, type SharedQuery, type Subscription } from '../../../follow/shared-replicas.ts'
import { isZero, proxyKind, type ServiceProxy } from '../../../records/proxy.ts'
import type { ServiceData } from '../../../records/service.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import type { AgentBasics, AgentPorts } from '../../feature.ts'
import {
  defaultsPath,
  defaultsRequestOf,
  mergeDefaults,
  resolvedDefaults,
  type ResolvedDefaults,
} from '../chain/defaults.ts'
import { ExposedChecks } from './exposed-checks.ts'
import { SavedDefaults } from './saved-defaults.ts'
import { SavedPorts } from './saved-ports.ts'
import { sidecarSettings } from './settings.ts'

export async function completeProxies(
  { config, tools }: AgentBasics,
  { local, catalog }: Pick<AgentPorts, 'local' | 'catalog'>,
): Promise<Stop> {
  const log = tools.log.child({ area: 'mesh' })
  const saved = new SavedDefaults(config.dataDir, log)
  const ports = new SavedPorts(config.dataDir, log)
  const exists = (id: string): boolean => local.services().has(id)
  await Promise.all([saved.load(exists), ports.load(local)])
  const exposed = new ExposedChecks(settingsOf(config, sidecarSettings).exposePorts, ports)
  const replicas = new SharedReplicas(createFollow({ ...tools, handler: catalog }), log)
  const proxies = new Proxies({ local, saved, exposed, replicas, log })
  local.table.completeWith(proxies)
  return () => proxies.stop()
}

interface Parts {
  readonly replicas: SharedReplicas
  readonly log: Logger
  readonly local: LocalServices
  readonly saved: SavedDefaults
  readonly exposed: ExposedChecks
}

interface Followed extends Subscription<ResolvedDefaults> {
  readonly path: string
  /** Empty to use the agent's token. */
  readonly token: string
}

/** After this time without a response, saved defaults are better than none. */
const timeoutMs = 1_000
const namedMax = 5

export class Proxies implements Completer {
  readonly #parts: Parts
  /** The following maps are keyed by proxy ID. */
  readonly #followed = new Map<string, Followed>()
  /** The ID of the service whose checks each proxy exposes. */
  readonly #exposing = new Map<string, string>()
  readonly #warnings = new Map<string, string>()
  #isStopped = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  complete(service: ServiceData): ServiceData | string {
    const request = defaultsRequestOf(service)
    if (!request) return service
    const { id } = service
    const defaults = this.#defaultsOf(id, defaultsPath(request))
    if (typeof defaults === 'string') return defaults
    const { proxy, ...others } = mergeDefaults(service, withoutCentralMode(defaults))
    const { shown, warning } = this.#withExposedChecks(service, proxy)
    // The catalog would reject an invalid result. A saved registration may already be invalid by itself.
    const fault = meshFault({ ...others, proxy: shown })
    const unsupported = unsupportedSetting(proxy) ?? ignoredMode(service, defaults)
    this.#warn(id, fault ?? unsupported ?? warning ?? proxyWarnings({ ...others, proxy })[0])
    if (fault && !meshFault(service)) return `its defaults are invalid: ${fault}`
    // The catalog also omits a `proxy` that has no values.
    return isZero(shown) ? others : { ...others, proxy: shown }
  }

  /** Returns the defaults, or why there are none. Saved defaults are also used while the token is rejected. */
  #defaultsOf(id: string, path: string): ResolvedDefaults | string {
    const { saved } = this.#parts
    const { outcome, isOverdue } = this.#follow(id, path).replica
    const current = lastKnown(outcome)?.value
    if (current && current !== saved.get(id, path)) saved.set(id, { path, defaults: current })
    if (current) return current
    const error = outcome.is === 'known' ? undefined : outcome.error
    const reason = error?.message ?? (isOverdue ? 'no server has answered' : undefined)
    if (reason === undefined) return 'its defaults have not been read'
    return saved.get(id, path) ?? `its defaults have not been read: ${reason}`
  }

  #follow(id: string, path: string): Followed {
    const { local, replicas } = this.#parts
    const token = local.tokens.forReading('service', id)
    const before = this.#followed.get(id)
    if (before?.path === path && before.token === token) return before
    before?.stop()
    const query = defaultsQuery(path, token, this.#denialRemedy)
    const subscription = replicas.subscribe(query, () => {
      const { outcome } = subscription.replica
      if (outcome.is === 'denied' && outcome.error.isUnknownToken) local.tokens.noteUnknown(token)
      local.table.refresh(id)
    })
    const followed = { ...subscription, path, token }
    if (this.#isStopped) followed.stop()
    else this.#followed.set(id, followed)
    return followed
  }

  /**
   * Defaults are read with the token of the registration, and all else with that of the running proxy. After a
   * rotation that replaces only the latter, the proxy looks healthy but misses a new protocol.
   */
  readonly #denialRemedy = (): string => {
    const ids = [...this.#followed].flatMap(([id, { replica }]) =>
      replica.outcome.is === 'denied' ? JSON.stringify(id) : [],
    )
    const named = listSome(ids, namedMax) || 'the proxy'
    return `register ${named} again with a valid token, because defaults are read with the token of the registration`
  }

  #withExposedChecks(service: ServiceData, proxy: ServiceProxy): { shown: ServiceProxy; warning?: string } {
    const { local, exposed } = this.#parts
    const { expose, destinationServiceId: destination } = proxy
    if (!expose.checks || destination === '') {
      this.#stopExposing(service.id)
      return { shown: proxy }
    }
    this.#exposing.set(service.id, destination)
    // The proxy's token was authorized for the destination's name, not for its ID.
    const owner = local.services().get(destination)?.name ?? proxy.destinationServiceName
    if (owner !== proxy.destinationServiceName) {
      exposed.release(service.id)
      const names = `${JSON.stringify(owner)}, not of ${JSON.stringify(proxy.destinationServiceName)}`
      return {
        shown: proxy,
        warning: `no check is exposed: ${JSON.stringify(destination)} is an instance of ${names}`,
      }
    }
    const others = [...local.services().values()].filter(({ id }) => id !== service.id)
    const taken = new Set([...others, { ...service, proxy }].flatMap(portsOf))
    const { paths, unexposed } = exposed.expose(service, local.heldChecksOf(destination), taken)
    const shown = { ...proxy, expose: { ...expose, paths: [...expose.paths, ...paths] } }
    if (unexposed.length === 0) return { shown }
    const remedy = 'widen ports.expose_min_port and ports.expose_max_port'
    return { shown, warning: `no port is left to expose the checks ${unexposed.join(', ')}; ${remedy}` }
  }

  #stopExposing(id: string): void {
    this.#exposing.delete(id)
    this.#parts.exposed.release(id)
  }

  /** Registrations with such a setting are rejected, but Consul's files and snapshots may contain one. */
  #warn(id: string, reason: string | undefined): void {
    if (reason === this.#warnings.get(id)) return
    if (reason === undefined) return void this.#warnings.delete(id)
    this.#warnings.set(id, reason)
    this.#parts.log.warn('a setting of this proxy has NO EFFECT, or stops its calls', { proxy: id, reason })
  }

  forget(id: string): void {
    this.#followed.get(id)?.stop()
    this.#followed.delete(id)
    this.#stopExposing(id)
    this.#warnings.delete(id)
    this.#parts.saved.set(id, undefined)
  }

  checksChanged(serviceId: string): void {
    for (const [id, destination] of this.#exposing)
      if (destination === serviceId) this.#parts.local.table.refresh(id)
  }

  redirect(checkId: string): Redirect | undefined {
    return this.#parts.exposed.get(checkId)
  }

  async stop(): Promise<void> {
    this.#isStopped = true
    for (const { stop } of this.#followed.values()) stop()
    await Promise.all([this.#parts.saved.idle(), this.#parts.exposed.idle()])
  }
}

/**
 * Entries from Consul may have the transparent mode. If it took effect, all sidecars of a host would compete
 * for one port, and Envoy would reject all listeners but the first.
 */
function withoutCentralMode(defaults: ResolvedDefaults): ResolvedDefaults {
  return defaults.mode === 'transparent' ? { ...defaults, mode: '' } : defaults
}

function ignoredMode({ kind, proxy }: ServiceData, defaults: ResolvedDefaults): string | undefined {
  if (kind !== proxyKind && proxy?.mode === 'transparent') return 'only a sidecar can be transparent'
  if (defaults.mode !== 'transparent' || proxy?.mode) return undefined
  return 'Mode "transparent" in a config entry is ignored; set it in the registration of the sidecar'
}

function defaultsQuery(
  target: string,
  token: string,
  denialRemedy: () => string,
): SharedQuery<ResolvedDefaults> {
  return {
    subject: "a proxy's defaults",
    target,
    token: () => token || undefined,
    denialRemedy,
    timeoutMs,
    decode(reply, _, last) {
      const defaults = resolvedDefaults.fromJson(decodeJson(reply))
      return last && sameContent(defaults, last) ? last : defaults
    },
  }
}
