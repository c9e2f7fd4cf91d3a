/**
 * The namespaces that this agent has *joined*. In each it is a node, with local services and a sync of their
 * own. It is always a node in `default`.
 */
import type { Stop } from '../../base/stop.ts'
import { invariant } from '../../base/invariant.ts'
import { openLocal, startHost, type Host, type HostParts } from '../../agent/host.ts'
import type { LocalServices } from '../../agent/local/local-services.ts'
import { failure } from '../../base/failure.ts'
import { Listeners } from '../../base/listeners.ts'
import { defaultNamespace, namespacesMax } from '../../base/rules/namespace.ts'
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

interface Membership {
  readonly scope: Scope
  readonly opened: Promise<LocalServices>
  local?: LocalServices
}

/** Registrations outlive their namespace, so an agent may have more than the datacenter. */
const countMax = 4 * namespacesMax

export class Memberships {
  /** Notified when the agent has joined a namespace. */
  readonly joins = new Listeners<[name: string, local: LocalServices]>()
  readonly #parts: Parts
  readonly #byName = new Map<string, Membership>()
  /** Folders that are being removed. A new membership would lose its files to that. */
  readonly #leaving = new Map<string, Promise<void>>()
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

  /** Starts the host in `default`, and in the namespaces of its configuration and its data directory. */
  static async start(parts: Parts, shutdown: Shutdown): Promise<Memberships> {
    const onListedIn = (names: readonly string[]): void => all.#compareWith(names)
    const onSyncRequestIn = (name: string): void => {
      all.get(name)?.syncOnRequest()
      all.#rejoin(name)
    }
    const { config } = parts
    const root = await openLocal({ ...parts, onListedIn })
    const all: Memberships = new Memberships(parts, root)
    shutdown.push(() => all.#stopOthers())
    for (const name of [...configuredIn(config), ...savedNamespaces(config, 'services')])
      await all.#join(name)
    // Features such as Docker correct saved registrations before the first sync, so none starts while files are read.
    all.#host = startHost(root, { ...parts, onSyncRequestIn }, shutdown)
    for (const name of all.names()) all.get(name)?.start()
    return all
  }

  get host(): Host {
    invariant(this.#host, 'memberships are used after their start')
    return this.#host
  }

  /** The agent's `default_namespace`. */
  get home(): string {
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

  get(name: string): LocalServices | undefined {
    return name === defaultNamespace ? this.#root : this.#byName.get(name)?.local
  }

  /** Sends requests to the registry of a namespace, with the agent's own token. */
  catalogIn(name: string): ApiHandler {
    return name === defaultNamespace ? this.#parts.catalog : this.#parts.catalogIn(name)
  }

  /** Whether leaving would lose something. A membership that is still opening is about to get a registration. */
  isInUse(name: string): boolean {
    if (!this.#byName.has(name)) return false
    if (this.#claims.values().some((needs) => needs(name))) return true
    const local = this.get(name)
    return !local || local.services().size + local.registrations.checks.shown.size > 0 || name === this.home
  }

  /** Keeps the memberships that `needs` selects, although they have no registration yet. */
  claim(needs: (name: string) => boolean): Stop {
    this.#claims.add(needs)
    return () => this.#claims.delete(needs)
  }

  /** The name must be valid. The namespace need not exist yet. */
  async join(name: string): Promise<LocalServices> {
    if (name === defaultNamespace) return this.#root
    if (!this.#byName.has(name) && this.#byName.size >= countMax) {
      const reason = `this agent has services in ${this.#byName.size} namespaces; deregister those of deleted namespaces before using "${name}"`
      throw failure('api.bad-request', { reason })
    }
    return this.#join(name)
  }

  /** Without the limit. If that applied to files, one more namespace in them would keep the agent from starting. */
  async #join(name: string): Promise<LocalServices> {
    const known = this.#byName.get(name)
    if (known) return known.opened
    if (this.#isStopped) throw failure('agent.stopping')
    const scope = this.#parts.openScope(name)
    const membership: Membership = { scope, opened: this.#open(scope) }
    this.#byName.set(name, membership)
    try {
      membership.local = await membership.opened
    } catch (error) {
      this.#byName.delete(name)
      throw error
    }
    this.joins.notify(name, membership.local)
    return membership.local
  }

  /** For a namespace that is gone. `cleanUp` runs once its sync has stopped, and must not reject. */
  leave(name: string, cleanUp: () => Promise<void>): Promise<void> {
    const stopped = this.#byName.get(name)?.scope.shutdown.run()
    this.#byName.delete(name)
    const left = Promise.all([this.#leaving.get(name), stopped]).then(cleanUp)
    this.#leaving.set(name, left)
    return left.finally(() => this.#leaving.get(name) === left && this.#leaving.delete(name))
  }

  /** If a definition in any namespace is invalid, rejects with `api.bad-request` and applies none. */
  async reconfigure(config: AgentConfig): Promise<void> {
    const release = this.claim(() => true)
    try {
      for (const name of [...this.names(), ...configuredIn(config)]) await this.#join(name)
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
    const stop = ({ opened, scope }: Membership): Promise<void> => opened.then(() => scope.shutdown.run())
    await Promise.allSettled([...this.#byName.values().map(stop), ...this.#leaving.values()])
  }

  async #open({ namespace, tools, conditions, shutdown }: Scope): Promise<LocalServices> {
    await this.#leaving.get(namespace)
    const host = this.#root
    const own = { tools, config: configIn(this.#config, namespace), catalog: this.catalogIn(namespace) }
    const local = await openLocal({ ...this.#parts, ...own }, { namespace, host })
    shutdown.push(() => local.stop(), followHostChecks(host, local))
    conditions.add(() => local.catalogSync.conditions())
    if (this.#host) local.start()
    return local
  }

  /** A namespace that has removed this node, as after `force-leave`, does not notice its return, and asks for no sync. */
  #compareWith(listed: readonly string[]): void {
    for (const name of this.names()) if (!listed.includes(name)) this.get(name)?.syncSoon()
    for (const name of listed) this.#rejoin(name)
  }

  /**
   * A host that has lost its data directory has forgotten its namespaces. Its node there returns all the
   * same, and would revive dead instances. So the agent syncs wherever the leader has its node.
   */
  #rejoin(name: string): void {
    if (!isOtherNamespace(name) || this.#isStopped) return
    this.#join(name).catch((error: unknown) =>
      this.#parts.tools.log.error('cannot sync this node in a namespace that lists it', {
        namespace: name,
        error,
      }),
    )
  }
}

function configuredIn({
  defaultNamespace: home,
  definitions: { services, checks },
}: AgentConfig): readonly string[] {
  return [home, ...[...services, ...checks].flatMap(({ namespace }) => namespace ?? [])].filter(
    isOtherNamespace,
  )
}
