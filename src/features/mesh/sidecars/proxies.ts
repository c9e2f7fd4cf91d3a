/** Completes the proxies of this agent with their defaults, and with the paths of the checks that they expose. */
import type { LocalServices } from '../../../agent/local/local-services.ts'
import type { Completer, Redirect } from '../../../agent/local/service-table.ts'
import { portsOf } from '../../../agent/local/sidecars.ts'
import type { Stop } from '../../../base/stop.ts'
import { settingsOf } from '../../../config/feature-settings.ts'
import { proxyWarnings } from '../../../consul-json/proxy-advice.ts'
import { meshFault, unsupportedSetting } from '../../../consul-json/proxy-rules.ts'
import { createFollow } from '../../../follow/follow.ts'
import { isZero, type ServiceProxy } from '../../../records/proxy.ts'
import type { ServiceData } from '../../../records/service.ts'
import type { AgentBasics, AgentPorts } from '../../feature.ts'
import { defaultsPath, defaultsRequestOf, mergeDefaults } from '../chain/defaults.ts'
import { DefaultsQuery, type QueryParts } from './defaults-query.ts'
import { ExposedChecks } from './exposed-checks.ts'
import { SavedDefaults } from './saved-defaults.ts'
import { sidecarSettings } from './settings.ts'

export async function completeProxies(
  { config, tools }: AgentBasics,
  { local, catalog }: Pick<AgentPorts, 'local' | 'catalog'>,
): Promise<Stop> {
  const { clock, random } = tools
  const log = tools.log.child({ area: 'mesh' })
  const saved = new SavedDefaults(config.dataDir, log)
  await saved.load((id) => local.services().has(id))
  const exposed = new ExposedChecks(settingsOf(config, sidecarSettings).exposePorts)
  const follow = createFollow({ handler: catalog, clock, random })
  const proxies = new Proxies({ local, saved, exposed, follow, clock, log })
  local.table.completeWith(proxies)
  return () => proxies.stop()
}

interface Parts extends QueryParts {
  readonly local: LocalServices
  readonly saved: SavedDefaults
  readonly exposed: ExposedChecks
}

export class Proxies implements Completer {
  readonly #parts: Parts
  /** By token and path. The instances of a service share one. */
  readonly #queries = new Map<string, DefaultsQuery>()
  /** The following are by the ID of the proxy. */
  readonly #queryOf = new Map<string, DefaultsQuery>()
  /** The ID of the service whose checks it exposes. */
  readonly #exposing = new Map<string, string>()
  readonly #warnings = new Map<string, string>()
  #isStopped = false

  constructor(parts: Parts) {
    this.#parts = parts
  }

  complete(service: ServiceData): ServiceData | string {
    const request = defaultsRequestOf(service)
    if (!request) return service
    const { saved } = this.#parts
    const { id } = service
    const { path, defaults: current, trouble } = this.#join(id, defaultsPath(request))
    if (current && current !== saved.get(id, path)) saved.set(id, { path, defaults: current })
    const defaults = current ?? (trouble === undefined ? undefined : saved.get(id, path))
    if (!defaults) return `its defaults have not been read${trouble === undefined ? '' : `: ${trouble}`}`
    const { proxy, ...others } = mergeDefaults(service, defaults)
    const { shown, warning } = this.#withExposedChecks(service, proxy)
    // The catalog would refuse it. A definition in a file of release 0.3.0 may have a fault of its own.
    const fault = meshFault({ ...others, proxy: shown })
    this.#warn(id, fault ?? unsupportedSetting(proxy) ?? warning ?? proxyWarnings({ ...others, proxy })[0])
    if (fault && !meshFault(service)) return `its defaults are invalid: ${fault}`
    // The catalog has no `proxy` for one without values either.
    return isZero(shown) ? others : { ...others, proxy: shown }
  }

  #join(id: string, path: string): DefaultsQuery {
    const { local } = this.#parts
    const token = local.tokenOf(id)
    const key = keyOf({ path, token })
    const running = this.#queries.get(key)
    if (running?.users.has(id)) return running
    this.#leave(id)
    const query = running ?? new DefaultsQuery(path, token)
    query.users.add(id)
    this.#queries.set(key, query)
    this.#queryOf.set(id, query)
    if (running || this.#isStopped) return query
    query.start(this.#parts, () => {
      for (const user of query.users) local.table.refresh(user)
    })
    return query
  }

  #leave(id: string): void {
    const query = this.#queryOf.get(id)
    this.#queryOf.delete(id)
    query?.users.delete(id)
    if (query?.users.size !== 0) return
    query.stop()
    this.#queries.delete(keyOf(query))
  }

  #withExposedChecks(service: ServiceData, proxy: ServiceProxy): { shown: ServiceProxy; warning?: string } {
    const { local, exposed } = this.#parts
    const { expose, destinationServiceId: destination } = proxy
    if (!expose.checks || destination === '') {
      this.#stopExposing(service.id)
      return { shown: proxy }
    }
    this.#exposing.set(service.id, destination)
    // The token of the proxy was checked for the name of its destination, and not for the ID.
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
    if (this.#exposing.delete(id)) this.#parts.exposed.release(id)
  }

  /** Registrations with such a setting are refused, but Consul's files and snapshots may bring one. */
  #warn(id: string, reason: string | undefined): void {
    if (reason === this.#warnings.get(id)) return
    if (reason === undefined) return void this.#warnings.delete(id)
    this.#warnings.set(id, reason)
    this.#parts.log.warn('a setting of this proxy has NO EFFECT, or stops its calls', { proxy: id, reason })
  }

  forget(id: string): void {
    this.#leave(id)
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
    for (const query of this.#queries.values()) query.stop()
    await this.#parts.saved.idle()
  }
}

function keyOf({ path, token }: Pick<DefaultsQuery, 'path' | 'token'>): string {
  return `${path} ${token}`
}
