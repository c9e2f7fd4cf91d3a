/** Hands a request outside `default` to the view of its namespace. */
import type { LocalServices } from '../../agent/local/local-services.ts'
import { nameInPath } from '../../api/name-in-path.ts'
import { elsewhere } from '../../api/remote-datacenter.ts'
import { failure } from '../../base/failure.ts'
import { LogThrottle } from '../../base/log-throttle.ts'
import { withTimeout } from '../../base/timeout.ts'
import type { AgentConfig } from '../../config/config.ts'
import { defaultNamespace } from '../../domain/namespace.ts'
import type { RegistryReader } from '../../ports/registry.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import type { ClassifiedHandler, ClassifiedRequest, Layer } from '../../ports/route.ts'
import type { Tools } from '../../ports/tools.ts'
import { selectNamespace } from '../api/select.ts'
import { untilDeleted } from '../api/until-deleted.ts'
import { isUnknownNamespace, type NamespaceProbe } from './probe.ts'
import { isOtherNamespace } from './folders.ts'
import type { FormerDefault } from './former-default.ts'
import { createSession } from './first-use.ts'
import type { LocalNamespaces } from './local-namespaces.ts'
import type { Refusals } from './refusals.ts'
import type { View, Views } from './views.ts'

interface Content {
  readonly handler: ClassifiedHandler
}

interface Parts {
  readonly config: Pick<AgentConfig, 'server' | 'nodeName' | 'datacenter' | 'portRule'>
  readonly tools: Pick<Tools, 'clock' | 'log'>
  readonly views: Pick<Views<Content>, 'size' | 'get' | 'confirm' | 'ofRegistrations'>
  readonly locals: LocalNamespaces
  readonly probe: NamespaceProbe
  readonly refusals: Refusals
  readonly formerDefault: FormerDefault
  /** Reaches the servers without a view. */
  readonly uncached: ClassifiedHandler
  /** The registry of `default`, on a server whose `/v1/agent` routes include cluster services. */
  readonly clusterServicesIn: Pick<RegistryReader, 'readBarrier' | 'isCaughtUp'> | undefined
}

/** How long a request that needs no server waits for one. */
const optionalProbeMs = 1_000
const loggedMax = 16

export class NamespaceRequests {
  readonly #parts: Parts
  readonly #warnings: LogThrottle

  constructor(parts: Parts) {
    this.#parts = parts
    this.#warnings = new LogThrottle(parts.tools.log, parts.tools.clock, { linesMax: loggedMax })
  }

  readonly select: Layer = (inDefault) => {
    const { config, refusals } = this.#parts
    const selected = selectNamespace(
      {
        rule: config.portRule,
        onRefusal: (request, rule) => refusals.noteRequest(request, rule),
        mayExist: (name) => this.#mayExist(name),
        handle: (name, request) =>
          this.#isForHostCheck(name, request)
            ? inDefault({ ...request, namespace: defaultNamespace })
            : this.#handle(name, request),
      },
      inDefault,
    )
    return (request) =>
      request.route.updatesCheck
        ? selected(request).then((reply) => this.#withHint(request, reply))
        : selected(request)
  }

  async #handle(name: string, request: ClassifiedRequest): Promise<ApiReply> {
    const { config, tools, views, locals, uncached } = this.#parts
    const { answeredBy, isWrite, needsOwnNode } = request.route
    const isLocal = answeredBy === 'this-agent'
    let view: View<Content> | ApiReply | undefined = isLocal
      ? await this.#forAgentRoute(name, request)
      : views.get(name)
    // Another datacenter may have a namespace that ours lacks, so our servers must not be asked about it.
    const isRemote = (): boolean => !isLocal && elsewhere(request, config.datacenter) !== undefined
    if (!view && isRemote()) return uncached(request)
    view ??= await views.confirm(name)
    if ('status' in view) return this.#refuse(name, request, view)
    if (isLocal && !view.registry && this.#parts.clusterServicesIn) {
      await this.#awaitClusterServices(name, request)
      if (view.lifetime.cancelled) return this.#handle(name, request)
    }
    // Without the store, a server would keep a cluster service as its own, and take it along when it fails.
    if (config.server && !view.registry && isRegistration(request)) return replyOf(failure('raft.no-leader'))
    const { handler } = view.content ?? (await view.opened)
    if (needsOwnNode && !isRemote())
      return createSession(
        {
          open: () => locals.open(name),
          hasJoined: () => locals.get(name) !== undefined,
          nodeName: config.nodeName,
          clock: tools.clock,
        },
        handler,
        request,
      )
    const reply = await untilDeleted(view.lifetime, handler, request)
    // The namespace was deleted or replaced meanwhile, so a read has seen data that no longer counts.
    return view.lifetime.cancelled && !isWrite ? this.#handle(name, request) : reply
  }

  async #forAgentRoute(name: string, request: ClassifiedRequest): Promise<View<Content> | undefined> {
    const { views, locals } = this.#parts
    const local = locals.get(name)
    const hasRegistrations =
      local !== undefined && local.services().size + local.registrations.checks.shown.size > 0
    if (!isRegistration(request))
      return views.get(name) ?? (hasRegistrations ? views.ofRegistrations(name) : undefined)
    // The leader announces a deletion only to the namespace's nodes. An agent that has merely read there still
    // has its view, and would accept a service that is never published.
    const view = views.get(name)
    if (view && !view.registry && !local) await this.#probe(name)
    return views.get(name)
  }

  /**
   * A replaced server starts empty. Until it has the namespace's store, it would list no cluster services, and
   * answer their heartbeats with 404. So it waits as it does in `default`, unless its own service is meant.
   */
  async #awaitClusterServices(name: string, request: ClassifiedRequest): Promise<void> {
    const { views, locals, clusterServicesIn: root } = this.#parts
    const isDeleted = views.get(name) === undefined
    if (!root || isDeleted || isRegistered(locals.get(name), nameInPath(request))) return
    await root.readBarrier('default')
    if (!root.isCaughtUp()) throw failure('raft.no-leader')
  }

  /**
   * Without servers, maintenance that names beta must not drain prod. But on an agent without namespaces the name
   * is probably a stray `CONSUL_NAMESPACE`, and must not keep an operator from draining the host in an outage.
   */
  async #mayExist(name: string): Promise<boolean> {
    const { views } = this.#parts
    if (!isOtherNamespace(name)) return false
    if (views.get(name)) return true
    const reply = await this.#probe(name)
    const isUnanswered = !reply || reply.status >= 500 || reply.status === 429
    return isUnanswered ? views.size > 0 : reply.status === 200
  }

  /**
   * The host's checks run in `default`, but a script on a dev host sends its heartbeats without a name. Those
   * must arrive. One that names another namespace must not, or beta could fail the host's services in prod.
   */
  #isForHostCheck(name: string, request: ClassifiedRequest): boolean {
    if (!request.route.updatesCheck) return false
    const { locals } = this.#parts
    const id = nameInPath(request)
    const isOwn = (locals.get(name)?.checksForUpdate(id).length ?? 0) > 0
    return (
      name === locals.agentDefault &&
      !isOwn &&
      locals.host.local.registrations.hostChecks().some((check) => check.id === id)
    )
  }

  #probe(name: string): Promise<ApiReply | undefined> {
    return withTimeout(this.#parts.tools.clock, optionalProbeMs, this.#parts.probe.check(name))
  }

  #withHint(request: ClassifiedRequest, reply: ApiReply): ApiReply {
    const hint = reply.status === 404 ? this.#parts.formerDefault.hintFor(nameInPath(request)) : ''
    return hint === '' ? reply : { ...reply, body: Buffer.concat([reply.body, Buffer.from(hint)]) }
  }

  /** Spring ignores a refused registration, so the log may be the only trace of a mistyped name. */
  #refuse(namespace: string, { caller }: ClassifiedRequest, reply: ApiReply): ApiReply {
    if (!isUnknownNamespace(reply)) return reply
    const from = caller?.remoteAddress
    const message = 'refused a request for a namespace that does not exist'
    this.#warnings.warn(message, { namespace, from }, `${namespace} ${from}`)
    return reply
  }
}

const isRegistration = ({ route }: ClassifiedRequest): boolean =>
  route.answeredBy === 'this-agent' && route.namespaceIn !== undefined

const isRegistered = (local: LocalServices | undefined, id: string): boolean =>
  local !== undefined && (local.services().has(id) || local.checksForUpdate(id).length > 0)
