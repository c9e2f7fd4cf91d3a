/**
 * The namespaces in which this agent is a node. Each has its own local services and sync. `default` is always
 * open. Another is opened by the configuration, a saved folder, the first registration or session, or the leader.
 */
import type { Stop } from '../../base/stop.ts'
import { invariant } from '../../base/invariant.ts'
import { openLocal, startHost, type Host, type HostParts } from '../../agent/host.ts'
import type { LocalServices } from '../../agent/local/local-services.ts'
import type { OutInstances } from '../../agent/local/sync/core/unwritten.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import { defaultNamespace, namespacesMax } from '../../domain/namespace.ts'
import type { Shutdown } from '../../base/shutdown.ts'
import type { AgentConfig } from '../../config/config.ts'
import { definitionsIn } from '../../config/definitions.ts'
import type { ApiHandler } from '../../ports/request.ts'
import type { OpenScope, Scope } from '../scope.ts'
import { configIn, isOtherNamespace, savedNamespaces } from './folders.ts'
import { followHostChecks } from './host-checks.ts'

interface Parts extends HostParts {
  readonly openScope: OpenScope
  /** Like `catalog`, for another namespace. */
  readonly catalogIn: (namespace: string) => ApiHandler
}

interface Entry {
  readonly scope: Scope
  readonly opened: Promise<LocalServices>
  local?: LocalServices
}

/** Registrations outlive their namespace, so an agent may have more than the datacenter. */
const countMax = 4 * namespacesMax

export class LocalNamespaces {
  /** Notified when the local services of another namespace are ready. */
  readonly opened = new Listeners<[name: string, local: LocalServices]>()
  readonly #parts: Parts
  readonly #byName = new Map<string, Entry>()
  /** Folders that are being removed. If the name is opened again meanwhile, its new files would be removed too. */
  readonly #closing = new Map<string, Promise<void>>()
  #config: AgentConfig
  readonly #root: LocalServices
  readonly #claims = new Set<(name: string) => boolean>()
  /** Undefined until the syncs start. */
  #host: Host | undefined
  #isStopped = false

  private constructor(parts: Parts, root: LocalServices) {
    this.#root = root
    this.#parts = parts
    this.#config = parts.config
  }

  /** Reads the registrations of `default`, and of the namespaces in the configuration and the data directory. */
  static async load(parts: Parts, shutdown: Shutdown): Promise<LocalNamespaces> {
    const { config } = parts
    const root = await openLocal({ ...parts, onListedIn: (names) => all.#compareWith(names) })
    const all: LocalNamespaces = new LocalNamespaces(parts, root)
    shutdown.push(() => all.#stopOthers())
    for (const name of [...configuredIn(config), ...savedNamespaces(config, 'services')])
      await all.#open(name)
    return all
  }

  /**
   * Starts all checks and syncs. If one began while other files were still being read, it would publish the
   * containers from before a reboot before the Docker feature could hold them back.
   */
  start(shutdown: Shutdown): void {
    const onSyncRequestIn = (name: string): void => {
      this.get(name)?.syncOnRequest()
      this.#reopen(name)
    }
    this.#host = startHost(this.#root, { ...this.#parts, onSyncRequestIn }, shutdown)
    for (const name of this.names()) this.get(name)?.start()
  }

  get host(): Host {
    invariant(this.#host, 'the host is used after its start')
    return this.#host
  }

  /** The agent's `default_namespace`. */
  get agentDefault(): string {
    return this.#config.defaultNamespace
  }

  /** Without `default`. */
  names(): readonly string[] {
    return [...this.#byName.keys()]
  }

  /** With `default`. */
  all(): readonly LocalServices[] {
    return [defaultNamespace, ...this.names()].flatMap((name) => this.get(name) ?? [])
  }

  /** By namespace, the instances that are out of service, while its catalog may not know. */
  unwritten(): ReadonlyMap<string, OutInstances> {
    const names = [defaultNamespace, ...this.names()]
    return new Map(names.map((name) => [name, this.get(name)?.catalogSync.unwritten() ?? new Map()]))
  }

  get(name: string): LocalServices | undefined {
    return name === defaultNamespace ? this.#root : this.#byName.get(name)?.local
  }

  /** Sends requests to the registry of a namespace, with the agent's own token. */
  catalogIn(name: string): ApiHandler {
    return name === defaultNamespace ? this.#parts.catalog : this.#parts.catalogIn(name)
  }

  /** Whether closing would lose something. A namespace that is still opening is about to get a registration. */
  isInUse(name: string): boolean {
    if (!this.#byName.has(name)) return false
    if (this.#claims.values().some((needs) => needs(name))) return true
    const local = this.get(name)
    return (
      !local ||
      local.services().size + local.registrations.checks.shown.size > 0 ||
      name === this.agentDefault
    )
  }

  /** Keeps the namespaces open that `needs` selects, although they have no registration yet. */
  claim(needs: (name: string) => boolean): Stop {
    this.#claims.add(needs)
    return () => this.#claims.delete(needs)
  }

  /** The name must be valid. The namespace need not exist yet. */
  async open(name: string): Promise<LocalServices> {
    if (name === defaultNamespace) return this.#root
    if (!this.#byName.has(name) && this.#byName.size >= countMax) {
      const reason = `this agent has services in ${this.#byName.size} namespaces; deregister those of deleted namespaces before using "${name}"`
      throw failure('api.bad-request', { reason })
    }
    return this.#open(name)
  }

  /** Without the limit. If that applied to files, one more namespace in them would keep the agent from starting. */
  async #open(name: string): Promise<LocalServices> {
    const known = this.#byName.get(name)
    if (known) return known.opened
    if (this.#isStopped) throw failure('agent.stopping')
    const scope = this.#parts.openScope(name)
    const entry: Entry = { scope, opened: this.#load(scope) }
    this.#byName.set(name, entry)
    try {
      entry.local = await entry.opened
    } catch (error) {
      this.#byName.delete(name)
      throw error
    }
    this.opened.notify(name, entry.local)
    return entry.local
  }

  /** For a namespace that is gone. `cleanUp` runs once its sync has stopped, and must not reject. */
  close(name: string, cleanUp: () => Promise<void>): Promise<void> {
    const stopped = this.#byName.get(name)?.scope.shutdown.run()
    this.#byName.delete(name)
    const closed = Promise.all([this.#closing.get(name), stopped]).then(cleanUp)
    this.#closing.set(name, closed)
    return closed.finally(() => this.#closing.get(name) === closed && this.#closing.delete(name))
  }

  /** If a definition in any namespace is invalid, rejects with `api.bad-request` and applies none. */
  async reconfigure(config: AgentConfig): Promise<void> {
    // A namespace is empty until its definitions are applied, and would be closed if it does not exist yet.
    const release = this.claim(() => true)
    try {
      for (const name of [...this.names(), ...configuredIn(config)]) await this.#open(name)
    } finally {
      release()
    }
    const reloads = [undefined, ...this.names()].map((name) => ({
      local: this.get(name ?? defaultNamespace),
      terms: { ...config, definitions: definitionsIn(config.definitions, name) },
    }))
    for (const { local, terms } of reloads) local?.registrations.planReload(terms)
    this.#config = config
    await Promise.all(reloads.flatMap(({ local, terms }) => local?.reconfigure(terms) ?? []))
  }

  prepareRestart(restartMs: number): void {
    this.#root.prepareRestart(restartMs)
  }

  async stop(): Promise<void> {
    await Promise.all([this.#root.stop(), this.#stopOthers()])
  }

  async #stopOthers(): Promise<void> {
    this.#isStopped = true
    const stop = ({ opened, scope }: Entry): Promise<void> => opened.then(() => scope.shutdown.run())
    await Promise.allSettled([...this.#byName.values().map(stop), ...this.#closing.values()])
  }

  async #load({ namespace, tools, conditions, shutdown }: Scope): Promise<LocalServices> {
    await this.#closing.get(namespace)
    const host = this.#root
    const config = configIn(this.#config, namespace)
    const catalog = this.catalogIn(namespace)
    const inside = { namespace, host, isStart: !this.#host }
    const local = await openLocal({ ...this.#parts, tools, config, catalog }, inside)
    shutdown.push(() => local.stop(), followHostChecks(host, local))
    conditions.add(() => local.catalogSync.conditions())
    if (this.#host) local.start()
    return local
  }

  /**
   * `force-leave` removes a cut-off host from every catalog. When it returns, the leader adds it only to
   * `default`. So the agent syncs wherever it is no longer listed, or its services would stay missing there.
   */
  #compareWith(listed: readonly string[]): void {
    for (const name of this.names()) {
      const local = listed.includes(name) ? undefined : this.get(name)
      // It is no news to a sync that has yet to add the node.
      local?.syncSoon({ isPrecaution: !local.catalogSync.published()?.node })
    }
    for (const name of listed) this.#reopen(name)
  }

  /**
   * A host that has lost its data directory has forgotten its namespaces. Its node there returns all the
   * same, and would revive dead instances. So the agent syncs wherever the leader has its node.
   */
  #reopen(name: string): void {
    if (!isOtherNamespace(name) || this.#isStopped) return
    this.#open(name).catch((error: unknown) =>
      this.#parts.tools.log.error('cannot sync this node in a namespace that lists it', {
        namespace: name,
        error,
      }),
    )
  }
}

function configuredIn({
  defaultNamespace: agentDefault,
  definitions: { services, checks },
}: AgentConfig): readonly string[] {
  return [agentDefault, ...[...services, ...checks].flatMap(({ namespace }) => namespace ?? [])].filter(
    isOtherNamespace,
  )
}
