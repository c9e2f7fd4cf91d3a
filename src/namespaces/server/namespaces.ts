/** Keeps a registry, an API and tasks open for each store of this server. */
import { measureState } from '../../agent/telemetry/registry.ts'
import { Cancellation } from '../../base/cancellation.ts'
import { Listeners } from '../../base/listeners.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { Stop } from '../../base/stop.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Namespaces, NamespaceUsage } from '../../ports/namespaces.ts'
import type { Registry } from '../../ports/registry.ts'
import type { ClassifiedHandler } from '../../ports/route.ts'
import { countedUsage } from '../../server/quota/messages.ts'
import type { RegistryParts, ServerRegistry } from '../../server/registry.ts'
import type { ServerApi } from '../../server/server.ts'
import type { SharedTaskParts } from '../../server/tasks.ts'
import type { OpenScope, Scope } from '../scope.ts'
import type { NamespaceStore } from '../../state/namespaces/namespace-store.ts'
import { limitConditions } from './limit.ts'
import { NamespaceRegistry } from './registry.ts'
import { notifyHosts, startNamespaceTasks } from './tasks.ts'

export type NamespaceApi = Pick<ServerApi, 'handler' | 'tasks' | 'fromAgents'>

/** `inside` is undefined for `default`. */
type OpenApi<Api> = (
  registry: Registry,
  namespaces: Namespaces,
  inside?: { readonly scope: Scope; readonly root: Api },
) => Promise<Api>

interface Parts<Api> {
  readonly registryParts: RegistryParts
  readonly config: AgentConfig
  readonly openApi: OpenApi<Api>
  readonly openScope: OpenScope
  readonly onFatal: (error: Error) => void
}

export interface ServedNamespace<Api> {
  readonly registry: NamespaceRegistry
  readonly scope: Scope
  /** Cancelled when the namespace is deleted. */
  readonly lifetime: Cancellation
  /** Features load their code on demand, so the API follows a moment after the store. */
  readonly opened: Promise<Api>
  /** How many restores of the store its hosts have been told of. */
  restores: number
  api?: Api
  stopTasks?: Stop | undefined
}

export class ServerNamespaces<Api extends NamespaceApi> implements Namespaces {
  readonly root: ServerRegistry
  readonly #parts: Parts<Api>
  readonly #changes = new Listeners()
  #served: ReadonlyMap<string, ServedNamespace<Api>> = new Map()
  /** Set while tasks run, which needs gossip. */
  #shared: SharedTaskParts | undefined

  constructor(parts: Parts<Api>, root: ServerRegistry) {
    this.#parts = parts
    this.root = root
  }

  /** Resolves with the API of `default`, and follows the other stores from then on. */
  async open(shutdown: Shutdown): Promise<Api> {
    const root = await this.#parts.openApi(this.root, this)
    shutdown.push(this.#parts.registryParts.stores.changes.add(() => this.#follow(root)))
    this.#follow(root)
    return root
  }

  start(shared: SharedTaskParts): Stop {
    this.#shared = shared
    for (const served of this.#served.values()) this.#startTasks(served)
    return () => {
      this.#shared = undefined
      for (const served of this.#served.values()) stopTasks(served)
    }
  }

  get(name: string): ServedNamespace<Api> | undefined {
    return this.#served.get(name)
  }

  others(): ReadonlyMap<string, Registry> {
    return new Map(Array.from(this.#served, ([name, { registry }]) => [name, registry]))
  }

  onChange(run: () => void): Stop {
    return this.#changes.add(run)
  }

  usageOf(name: string): NamespaceUsage | undefined {
    const registry = name === defaultNamespace ? this.root : this.get(name)?.registry
    if (!registry) return undefined
    const { state, quota } = registry
    const limit = quota.report()
    const { recordBytes, historyBytes } = countedUsage(state.usage(), limit)
    return { state, usedBytes: Math.round(recordBytes + historyBytes), limitBytes: limit.bytes }
  }

  /** Passes each request from another agent through the first layer of its own namespace. */
  fromAgents(root: Api, next: ClassifiedHandler): ClassifiedHandler {
    const inDefault = root.fromAgents(next)
    return (request) =>
      request.namespace === defaultNamespace
        ? inDefault(request)
        : (this.get(request.namespace)?.api?.fromAgents(next) ?? next)(request)
  }

  #follow(root: Api): void {
    const before = this.#served
    const current = Array.from(this.#parts.registryParts.stores.others, ([name, store]) => {
      const known = before.get(name)
      return [name, known?.registry.state === store ? known : this.#serve(store, root)] as const
    })
    this.#served = new Map(current)
    for (const [name, served] of before) {
      // The report makes a changed limit apply to the next write.
      if (this.get(name) === served) served.registry.quota.report()
      else this.#close(served)
    }
    for (const served of this.#served.values()) {
      const { restores } = served.registry.state
      if (served.restores !== restores) this.#notifyHosts(served)
      served.restores = restores
    }
    this.#changes.notify()
  }

  #serve(state: NamespaceStore, root: Api): ServedNamespace<Api> {
    const { registryParts, config, openScope, openApi, onFatal } = this.#parts
    const scope = openScope(state.name)
    const registry = new NamespaceRegistry({ ...registryParts, state, tools: scope.tools }, config, this.root)
    measureState(scope.tools.metrics, state, registry.sessions)
    scope.conditions.add(() => limitConditions(registry.quota))
    const opened = openApi(registry, this, { scope, root }).then((api) => {
      served.api = api
      this.#startTasks(served)
      return api
    })
    opened.catch(onFatal)
    const served: ServedNamespace<Api> = {
      registry,
      scope,
      opened,
      restores: 0,
      lifetime: new Cancellation(),
    }
    return served
  }

  #close(served: ServedNamespace<Api>): void {
    served.lifetime.cancel()
    stopTasks(served)
    // An API that is still opening adds more gauges and conditions.
    void served.opened.then(() => served.scope.shutdown.run())
    this.#notifyHosts(served)
  }

  #notifyHosts(served: ServedNamespace<Api>): void {
    if (this.#shared) notifyHosts(this.#shared, served)
  }

  #startTasks(served: ServedNamespace<Api>): void {
    const { registry, scope, api, lifetime } = served
    if (!this.#shared || !api || lifetime.cancelled) return
    const versionLimits = this.#parts.config.limits.versions
    served.stopTasks = startNamespaceTasks({ ...this.#shared, registry, scope, versionLimits }, api.tasks)
  }
}

function stopTasks(served: ServedNamespace<unknown>): void {
  served.stopTasks?.()
  served.stopTasks = undefined
}
