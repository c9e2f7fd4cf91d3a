/** The resources for an application that uses a gRPC library. Each requested listener is watched separately. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import { isLossProblem } from '../watch/datacenter-loss.ts'
import { WatchEnded } from '../watch/proxy-state.ts'
import type { Resource, ResourceType } from '../envoy/resource.ts'
import { StreamError, type Client, type Configuration, type Feed, type ResourceSource } from './source.ts'
import { isGrpc } from './status/proxy-status.ts'
import { metadataKeys, serverListenerPrefix } from '../grpc/bootstrap.ts'
import type { RefusedChannels } from '../grpc/namespace-guard.ts'
import { subjectOf, type Caller, type SubjectParts, type Update } from '../grpc/subjects.ts'

interface Parts extends SubjectParts {
  readonly log: Logger
  readonly refused: Pick<RefusedChannels, 'add'>
  /** False while no server can resolve the token. The API then rejects the token, which is no reason to fail calls. */
  knowsRights(this: void, token: string | undefined): Promise<boolean>
}

export const listenersMax = 1_000
/** The memory needed to follow one listener. */
const listenerBytes = 8_192
/** The delay before a rejected token is retried. */
export const retryMs = 2_000

export function grpcSource(parts: Parts): ResourceSource {
  return (client) => (isGrpc(client) ? new GrpcFeed(client, parts) : undefined)
}

function absentIn(resources: readonly Resource[]): Configuration['isLoading'] {
  let present: ReadonlySet<string> | undefined
  return (type, name) => {
    present ??= new Set(resources.map((each) => `${each.type} ${each.name}`))
    return !present.has(`${type} ${name}`)
  }
}

interface Listener {
  readonly cancellation: Cancellation
  /** Undefined while it is loading. */
  update: Update | undefined
  /** Why the token is now denied for this listener, after it was accepted earlier. */
  refusal: string | undefined
}

class GrpcFeed implements Feed {
  readonly token: string | undefined
  readonly configurations: AsyncIterable<Configuration>
  readonly #parts: Parts
  readonly #caller: Caller
  readonly #listeners = new Map<string, Listener>()
  #changed = Promise.withResolvers<void>()
  #isAuthorized = false
  #failure: { readonly error: unknown } | undefined

  constructor({ node, token, cancellation }: Client, parts: Parts) {
    this.token = token ?? node.metadata[metadataKeys.token]
    this.#parts = parts
    this.#caller = {
      token: this.token,
      service: node.metadata[metadataKeys.service],
      namespace: node.metadata[metadataKeys.namespace],
    }
    this.configurations = this.#follow(cancellation)
    cancellation.onCancel(() => {
      this.subscribe('listener', new Set())
      this.#changed.resolve()
    })
  }

  get heldBytes(): number {
    return this.#listeners.size * listenerBytes
  }

  get server(): Feed['server'] {
    const own = [...this.#listeners].filter(([name]) => name.startsWith(serverListenerPrefix))
    if (own.length === 0) return undefined
    return { service: this.#caller.service ?? '', isLoading: own.some(([, { update }]) => !update) }
  }

  subscribe(type: ResourceType, names: ReadonlySet<string>): void {
    if (type !== 'listener') return
    if (names.size > listenersMax) {
      const reason = `a gRPC application can subscribe to at most ${listenersMax} names, but requested ${names.size}; close unused channels`
      throw new StreamError('RESOURCE_EXHAUSTED', reason)
    }
    for (const [name, { cancellation }] of this.#listeners) {
      if (names.has(name)) continue
      cancellation.cancel()
      this.#listeners.delete(name)
      this.#changed.resolve()
    }
    for (const name of names) {
      if (this.#listeners.has(name)) continue
      const listener: Listener = { cancellation: new Cancellation(), update: undefined, refusal: undefined }
      this.#listeners.set(name, listener)
      this.#keepUpdated(name, listener).catch((error: unknown) => this.#fail(error))
    }
  }

  #fail(error: unknown): void {
    this.#failure = { error }
    this.#changed.resolve()
  }

  async *#follow(cancellation: Cancellation): AsyncGenerator<Configuration> {
    for (;;) {
      await this.#changed.promise
      this.#changed = Promise.withResolvers()
      if (cancellation.cancelled) return
      if (this.#failure) throw this.#failure.error
      const listeners = [...this.#listeners.values()]
      const resources = listeners.flatMap(({ update }): readonly Resource[] => update?.resources ?? [])
      // Nothing is withdrawn: a client uses an old cluster until the new one is ready, and then drops it by itself.
      yield {
        service: this.#caller.service ?? '',
        isAuthorized: this.#isAuthorized,
        refusal: listeners.find(({ refusal }) => refusal)?.refusal,
        heldBack: listeners.flatMap(({ update }) => update?.heldBack ?? []),
        missing: [
          ...new Set(listeners.flatMap(({ update }) => update?.problems.filter(isLossProblem) ?? [])),
        ],
        resources: () => resources,
        isLoading: absentIn(resources),
      }
    }
  }

  async #keepUpdated(name: string, listener: Listener): Promise<void> {
    const { cancellation } = listener
    const subject = subjectOf(name, this.#caller, this.#parts)
    const take = (update: Update): void => {
      for (const problem of update.problems)
        if (!listener.update?.problems.includes(problem))
          this.#parts.log.warn("a gRPC application's configuration is incomplete", {
            name: name.slice(0, 256),
            problem,
          })
      listener.update = update
      this.#changed.resolve()
    }
    if ('problems' in subject) {
      if (subject.namespaceRefusal)
        cancellation.onCancel(this.#parts.refused.add(name, subject.namespaceRefusal))
      return take(subject)
    }
    const isKnown = (): Promise<boolean> => this.#parts.knowsRights(this.token)
    let wasAccepted = false
    while (!cancellation.cancelled) {
      try {
        if (await isKnown())
          for await (const update of subject.follow(cancellation)) {
            this.#isAuthorized = wasAccepted = true
            listener.refusal = undefined
            take(update)
          }
      } catch (error) {
        if (!(error instanceof WatchEnded)) throw error
        // The application's other channels keep working, and this one recovers when the token gets the permission.
        if (await isKnown()) {
          if (wasAccepted) listener.refusal = error.message
          // The agent may still have a deleted token cached. The application keeps its current resources, as it
          // does when its stream ends.
          if (error.isTokenGone) this.#changed.resolve()
          else take({ resources: subject.denied, problems: [error.message] })
        }
      }
      await pause(this.#parts.clock, retryMs, cancellation)
    }
  }
}
