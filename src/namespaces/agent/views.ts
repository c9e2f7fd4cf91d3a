/**
 * A *view* is what an agent needs to answer in one namespace: its request layers, and on a client agent its
 * cache. The first request opens it, and it is discarded when the namespace is gone. Registrations are kept
 * apart, in `local-namespaces.ts`, because they outlive that.
 */
import { rm } from 'node:fs/promises'
import { Listeners } from '../../base/listeners.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import { invariant } from '../../base/invariant.ts'
import { namespacesMax, shareAmong } from '../../domain/namespace.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { AgentConfig } from '../../config/config.ts'
import type { Namespaces } from '../../ports/namespaces.ts'
import type { Registry } from '../../ports/registry.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { Tools } from '../../ports/tools.ts'
import type { OpenScope, Scope } from '../scope.ts'
import type { NamespaceProbe } from './probe.ts'
import { isOtherNamespace, pathIn, savedNamespaces } from './folders.ts'
import type { LocalNamespaces } from './local-namespaces.ts'

interface Parts {
  readonly config: Pick<AgentConfig, 'dataDir' | 'namespaceListeners'>
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly locals: LocalNamespaces
  readonly probe: NamespaceProbe
  /** Undefined on a client agent. */
  readonly served: Namespaces | undefined
  readonly openScope: OpenScope
}

/** Must not reject. `lifetime` is that of the view. */
type OpenContent<Content> = (scope: Scope, lifetime: Cancellation) => Promise<Content>

export interface View<Content> {
  readonly scope: Scope
  /** Cancelled when the view is discarded, but not when the agent stops. */
  readonly lifetime: Cancellation
  /** On a server that has the namespace. */
  readonly registry: Registry | undefined
  readonly opened: Promise<Content>
  content?: Content
}

/** How often the agent asks whether a missing namespace has been created. */
const reviewMs = 5_000
/** An idle view sends no request that would reveal a deletion, so every so many reviews ask about all. */
const fullReviewEvery = 12

export class Views<Content> {
  /** Notified when a view has opened, or was discarded. */
  readonly changes = new Listeners<[name: string]>()
  readonly #parts: Parts
  readonly #byName = new Map<string, View<Content>>()
  /** Namespaces that are gone, but that the agent's configuration or registrations still name. */
  readonly #missing = new Set<string>()
  readonly #ofListeners: ReadonlySet<string>
  /** Those of them about which no server has answered yet. They may have no sync that would find out. */
  readonly #unconfirmed: Set<string>
  /** Resolves when the files of all discarded views are removed. */
  #discarded: Promise<unknown> = Promise.resolve()
  #open: OpenContent<Content> | undefined
  #unsubscribe: Stop | undefined
  #cancelReview: Stop | undefined
  #reviews = 0

  constructor(parts: Parts) {
    this.#parts = parts
    this.#ofListeners = new Set(
      parts.config.namespaceListeners.map(({ namespace }) => namespace).filter(isOtherNamespace),
    )
    this.#unconfirmed = new Set(this.#ofListeners)
  }

  /** Opens the views of the namespaces with local services, a listener or a saved cache, which therefore work without servers. */
  async start(open: OpenContent<Content>): Promise<void> {
    this.#open = open
    const { config, locals, probe, served } = this.#parts
    this.#unsubscribe = stopAll([
      probe.results.add((name, exists) => (exists ? this.#found(name) : this.#lost(name))),
      probe.results.add((name) => this.#unconfirmed.delete(name)),
      locals.opened.add((name) => this.#viewOf(name)),
      served?.onChange(() => this.#followServer(served)),
    ])
    for (const name of [...locals.names(), ...this.#ofListeners, ...savedNamespaces(config)])
      await this.#viewOf(name).opened
  }

  async stop(): Promise<void> {
    this.#unsubscribe?.()
    this.#unsubscribe = undefined
    this.#cancelReview?.()
    await Promise.all([this.#discarded, ...this.#byName.values().map(close)])
  }

  get size(): number {
    return this.#byName.size
  }

  /**
   * The fraction of the configured size that each cache may use. A pipeline that deletes a namespace after each
   * review can leave hundreds of missing ones behind. Their caches are empty, and must not shrink that of prod.
   */
  cacheShare(): number {
    return shareAmong(Math.min(namespacesMax, Math.max(1, this.#byName.size - this.#missing.size)))
  }

  contents(): readonly Content[] {
    return [...this.#byName.values()].flatMap(({ content }) => (content ? [content] : []))
  }

  /** Undefined if only a server can tell whether the namespace exists. */
  get(name: string): View<Content> | undefined {
    if (this.#missing.has(name)) return undefined
    const isServedHere = (): boolean => this.#isRunning && this.#parts.served?.others().has(name) === true
    return this.#byName.get(name) ?? (isServedHere() ? this.#viewOf(name) : undefined)
  }

  /** Also while the namespace is missing, so that its registrations can still be renewed and removed. */
  ofRegistrations(name: string): View<Content> | undefined {
    return this.#byName.get(name)
  }

  /** Asks a server, and returns its reply unless the namespace exists. An unknown name allocates nothing. */
  async confirm(name: string): Promise<View<Content> | ApiReply> {
    const reply = await this.#parts.probe.check(name)
    if (!this.#isRunning) return replyOf(failure('agent.stopping'))
    return reply.status === 200 ? this.#viewOf(name) : reply
  }

  /**
   * Whether a sync gets no response. One in a missing namespace always fails, although the link works. If that
   * counted, deleting dev would make the agent announce that its results in prod are outdated.
   */
  isCutOff(): boolean {
    const { locals } = this.#parts
    return locals.names().some((name) => !this.#missing.has(name) && locals.get(name)?.catalogSync.isCutOff())
  }

  /**
   * One for each namespace, or the open alert of a deleted dev would mute a missing prod. A report has room for
   * only so many alerts, so the latest comes first.
   */
  conditions(): readonly Condition[] {
    const names = [...this.#missing].filter((name) => this.#isNeeded(name))
    return names.toReversed().map((namespace) => ({
      code: 'namespace-missing',
      namespace,
      message: `this agent uses the namespace ${namespace}, which does not exist; its services there are published after 'proconsul namespace create -name=${namespace}'; deregister those that are obsolete`,
    }))
  }

  get #isRunning(): boolean {
    return this.#unsubscribe !== undefined
  }

  #viewOf(name: string): View<Content> {
    const known = this.#byName.get(name)
    if (known) return known
    const { openScope, served, tools } = this.#parts
    const open = this.#open
    invariant(open, 'views are opened after their start')
    const [scope, lifetime] = [openScope(name), new Cancellation()]
    // A predecessor of this name may still be removing its cache file, and would remove the new one.
    const opened = this.#discarded.then(async () => {
      view.content = await open(scope, lifetime)
      this.changes.notify(name)
      return view.content
    })
    const view: View<Content> = { scope, lifetime, opened, registry: served?.others().get(name) }
    this.#byName.set(name, view)
    this.#cancelReview ??= tools.clock.after(reviewMs, () => this.#review())
    return view
  }

  #found(name: string): void {
    if (this.#missing.has(name)) this.#renew(name)
  }

  /** The view's cache and the sync would otherwise both wait for their next retry. */
  #renew(name: string): void {
    this.#missing.delete(name)
    this.#discard(name)
    this.#viewOf(name)
    void this.#parts.locals.get(name)?.syncAll()
  }

  #isNeeded(name: string): boolean {
    return this.#ofListeners.has(name) || this.#parts.locals.isInUse(name)
  }

  #lost(name: string): void {
    const isNeeded = this.#isNeeded(name)
    if (!this.#byName.has(name) || (isNeeded && this.#missing.has(name))) return
    this.#discard(name)
    // The deletion may be a mistake. The cache goes, but programs must still reach their registrations.
    if (!this.#parts.locals.isInUse(name)) this.#closeLocal(name)
    if (!isNeeded) return void this.#missing.delete(name)
    this.#missing.add(name)
    this.#viewOf(name)
  }

  #closeLocal(name: string): void {
    const { config, locals, tools } = this.#parts
    const [closed, folder] = [this.#discarded, pathIn(config, name)]
    this.#discarded = locals.close(name, async () => {
      await closed
      if (folder === undefined) return
      await rm(folder, { recursive: true, force: true }).catch((error: unknown) =>
        tools.log.warn('cannot remove the folder of a deleted namespace', { folder, error }),
      )
    })
  }

  #discard(name: string): void {
    const view = this.#byName.get(name)
    if (!view) return
    this.#byName.delete(name)
    this.#discarded = Promise.all([this.#discarded, close(view)]).then(() => {})
    view.lifetime.cancel()
    this.changes.notify(name)
  }

  /** A server's view holds one registry, which a deletion or a creation replaces. */
  #followServer(served: Namespaces): void {
    const registries = served.others()
    for (const [name, { registry }] of new Map(this.#byName)) {
      if (registry === registries.get(name)) continue
      if (registries.has(name)) this.#renew(name)
      else this.#lost(name)
    }
  }

  #review(): void {
    const { tools, probe } = this.#parts
    const due =
      ++this.#reviews % fullReviewEvery === 0 ? this.#byName.keys() : [...this.#missing, ...this.#unconfirmed]
    for (const name of due) void probe.check(name)
    this.#cancelReview = this.#byName.size > 0 ? tools.clock.after(reviewMs, () => this.#review()) : undefined
  }
}

async function close({ opened, scope }: View<unknown>): Promise<void> {
  await opened
  await scope.shutdown.run()
}
