/**
 * The state machine of one ADS stream, for both the delta and state-of-the-world protocols. It tracks what the client wants
 * and has, and computes each response from the latest snapshot, so nothing queues up for a slow client.
 */
import type { EncodedResource } from './encode.ts'
import type { ResourceType } from '../envoy/resource.ts'
import { isOutboundListener } from '../envoy/transparent.ts'

export type Dialect = 'delta' | 'state-of-the-world'

export interface Snapshot {
  readonly resources: Readonly<Record<ResourceType, ReadonlyMap<string, EncodedResource>>>
  /**
   * True if a resource is absent or incomplete only because its data has not arrived yet. It is then not reported as
   * removed, and a client keeps its version from an earlier stream.
   */
  readonly isLoading?: ((type: ResourceType, name: string) => boolean) | undefined
}

export interface Request {
  readonly type: ResourceType
  /** The nonce of the response that this request acknowledges or rejects. */
  readonly nonce: string
  /** Why the client rejected that response. */
  readonly error?: string | undefined
  /** Delta: the names to add. State of the world: all names. */
  readonly subscribe: readonly string[]
  readonly unsubscribe: readonly string[]
  /** The versions that a delta client holds from an earlier stream. */
  readonly initialVersions: Readonly<Record<string, string>>
}

export interface Response {
  readonly type: ResourceType
  readonly nonce: string
  readonly resources: readonly EncodedResource[]
  /** Only sent in the delta protocol. */
  readonly removed: readonly string[]
}

export interface Rejection {
  readonly type: ResourceType
  readonly names: readonly string[]
  readonly message: string
}

export type Versioned = Pick<EncodedResource, 'name' | 'version'>

/** The resources of a response that the client has certainly rejected. */
export interface RejectedResources {
  readonly resources: readonly Versioned[]
  readonly message: string
}

interface Subscription {
  isWildcard: boolean
  readonly names: Set<string>
  /** What was sent, accepted or not: a rejected version is not sent again. */
  readonly sent: Map<string, Versioned | EncodedResource>
  /** The versions that the client has acknowledged or started with. */
  readonly held: Map<string, Versioned>
  /** The client waits for these names, even if they are unchanged or do not exist. */
  readonly awaited: Set<string>
  readonly rejected: Set<string>
  unanswered: Response | undefined
  /** The response's resources that were due. A state-of-the-world response may contain more. */
  changed: readonly EncodedResource[]
  /** Limits responses while we search for the resource that the client rejects. */
  resourcesMax: number
  hasResponse: boolean
  /** The memory used by `names` and by the client's initial versions. */
  bytes: number
}

export const namesMax = 100_000

/** The memory of a string, including its entries in the sets. */
export const bytesOfText = (text: string): number => 100 + text.length

export class TooManyNames extends Error {}

/** Only these types support a wildcard, and each state-of-the-world response lists all of their resources. */
const isListed = (type: ResourceType): boolean => type === 'listener' || type === 'cluster'

export class Protocol {
  readonly #dialect: Dialect
  readonly #subscriptions = new Map<ResourceType, Subscription>()
  #nonces = 0

  constructor(dialect: Dialect) {
    this.#dialect = dialect
  }

  /** The memory that the client's requests occupy. */
  get heldBytes(): number {
    let bytes = 0
    for (const subscription of this.#subscriptions.values()) bytes += subscription.bytes
    return bytes
  }

  namesOf(type: ResourceType): ReadonlySet<string> {
    return this.#subscriptions.get(type)?.names ?? new Set()
  }

  /** Throws `TooManyNames`. */
  receive(request: Request): RejectedResources | undefined {
    const count = Math.max(request.subscribe.length, Object.keys(request.initialVersions).length)
    refuseMoreNames(count, request.type)
    const known = this.#subscriptions.get(request.type)
    const subscription = known ?? this.#begin(request)
    const blame = settle(subscription, request, this.#dialect)
    if (this.#dialect === 'delta') changeNames(subscription, request, { isFirst: !known })
    else replaceNames(subscription, request)
    refuseMoreNames(subscription.names.size, request.type)
    return blame
  }

  /**
   * Call until it returns undefined, after each request and each new snapshot. A resource is sent before
   * the resources that refer to it, and removed after them.
   */
  next(snapshot: Snapshot): Response | undefined {
    // Envoy acknowledges a cluster only once it has its secrets and endpoints, so those are never delayed. Neither is a deny.
    for (const type of ['secret', 'extension', 'cluster', 'endpoints'] as const) {
      const response = this.#respond(type, snapshot, { removes: false })
      if (response) return response
    }
    if (this.#isUnanswered('cluster') || this.#isUnanswered('endpoints')) return undefined
    return (
      this.#respond('listener', snapshot, { removes: true }) ??
      this.#respond('route', snapshot, { removes: false }) ??
      this.#removeUnused(snapshot)
    )
  }

  /** Whether the client still lacks a resource of this type because it rejected it. */
  isRejecting(type: ResourceType): boolean {
    return (this.#subscriptions.get(type)?.rejected.size ?? 0) > 0
  }

  heldVersionOf(type: ResourceType, name: string): Versioned | undefined {
    return this.#subscriptions.get(type)?.held.get(name)
  }

  /** Resends a resource that the client has rejected. */
  offerAgain(type: ResourceType, name: string): void {
    const subscription = this.#subscriptions.get(type)
    if (subscription?.rejected.has(name)) subscription.awaited.add(name)
  }

  /** Sends a resource again, whatever the client has made of it. */
  resend(type: ResourceType, name: string): void {
    const subscription = this.#subscriptions.get(type)
    if (subscription?.sent.has(name)) subscription.awaited.add(name)
  }

  /** Whether the client has rejected the latest copy of a resource, or has not answered it yet. */
  isInDoubt(type: ResourceType, name: string): boolean {
    const { rejected, unanswered } = this.#subscriptions.get(type) ?? {}
    return Boolean(rejected?.has(name) || unanswered?.resources.some((each) => each.name === name))
  }

  /** Immediately removes a resource that is not in the snapshot, even if other resources still refer to it. */
  withdraw(type: ResourceType, name: string): void {
    const subscription = this.#subscriptions.get(type)
    if (subscription?.sent.delete(name)) subscription.awaited.add(name)
  }

  /** The responses that the client has neither acknowledged nor rejected. */
  unanswered(): Response[] {
    return [...this.#subscriptions.values()].flatMap(({ unanswered }) => unanswered ?? [])
  }

  #begin({ type, subscribe, initialVersions }: Request): Subscription {
    const held = new Map(Object.entries(initialVersions).map(([name, version]) => [name, { name, version }]))
    const subscription: Subscription = {
      isWildcard: isListed(type) && subscribe.length === 0,
      names: new Set(),
      sent: new Map(held),
      held,
      awaited: new Set(),
      rejected: new Set(),
      unanswered: undefined,
      changed: [],
      resourcesMax: Infinity,
      hasResponse: false,
      bytes: 0,
    }
    for (const { name, version } of subscription.sent.values())
      subscription.bytes += bytesOfText(name) + version.length
    this.#subscriptions.set(type, subscription)
    return subscription
  }

  #isUnanswered(type: ResourceType): boolean {
    return this.#subscriptions.get(type)?.unanswered !== undefined
  }

  /** An old listener or route stays in use until its successor is complete, or permanently if that is rejected. */
  #removeUnused(snapshot: Snapshot): Response | undefined {
    if (this.#isUnanswered('listener') || this.#isUnanswered('route')) return undefined
    const isRejecting = this.isRejecting('listener') || this.isRejecting('route')
    const isComplete = (['listener', 'route'] as const).every((type) => {
      const sent = this.#subscriptions.get(type)?.sent
      return [...snapshot.resources[type].keys()].every((name) => sent?.has(name))
    })
    // Access rules that no longer receive updates must be removed.
    const types: readonly ResourceType[] = isRejecting
      ? ['extension']
      : isComplete
        ? ['route', 'cluster', 'endpoints', 'extension', 'secret']
        : []
    for (const type of types) {
      const response = this.#respond(type, snapshot, { removes: true })
      if (response) return response
    }
    return undefined
  }

  #respond(type: ResourceType, snapshot: Snapshot, { removes }: { removes: boolean }): Response | undefined {
    const subscription = this.#subscriptions.get(type)
    if (!subscription || subscription.unanswered) return undefined
    const { isWildcard, names, sent, awaited, rejected } = subscription
    const current = snapshot.resources[type]
    if (isUpToDate(subscription, current, removes)) return undefined
    const isKept = (name: string): boolean =>
      sent.has(name) &&
      !('bytes' in (sent.get(name) as Versioned)) &&
      snapshot.isLoading?.(type, name) === true
    const due = [...current.values()].filter(
      ({ name, version }) =>
        (isWildcard || names.has(name)) &&
        (awaited.has(name) || sent.get(name)?.version !== version) &&
        !isKept(name),
    )
    // A changed cluster may aggregate new ones. It is in use immediately, and would fail while they are incomplete.
    const added = type === 'cluster' ? due.filter(({ name }) => !sent.has(name)) : []
    const countMax = Math.min(subscription.resourcesMax, batchSizeOf(type, snapshot))
    const changed = (added.length > 0 ? added : due).slice(0, countMax)
    if (changed.length === due.length) subscription.resourcesMax = Infinity
    // A client that waits for an absent resource would hold back its acknowledgements until a timeout.
    const candidates = removes ? [...awaited, ...sent.keys()] : [...awaited].filter((name) => !sent.has(name))
    const removed = [...new Set(candidates)].filter(
      (name) => !current.has(name) && !snapshot.isLoading?.(type, name),
    )
    for (const name of [...removed, ...changed.map((resource) => resource.name)])
      for (const set of [sent, awaited, rejected]) set.delete(name)
    for (const resource of changed) sent.set(resource.name, resource)

    const isDelta = this.#dialect === 'delta'
    const hasRemovals = removed.length > 0 && (isDelta || isListed(type))
    const isFirstOfWildcard = isWildcard && !subscription.hasResponse
    if (changed.length === 0 && !hasRemovals && !isFirstOfWildcard) return undefined
    this.#resendDependents(type, changed, snapshot)
    const resources =
      isDelta || !isListed(type) ? changed : [...sent.values()].filter((each) => 'bytes' in each)
    subscription.hasResponse = true
    subscription.changed = changed
    subscription.unanswered = { type, nonce: String(++this.#nonces), resources, removed }
    return subscription.unanswered
  }

  /** A changed cluster waits for its endpoints and a changed listener for its routes, but Envoy does not request them again. */
  #resendDependents(type: ResourceType, changed: readonly EncodedResource[], { resources }: Snapshot): void {
    if (!isListed(type) || changed.length === 0) return
    const dependent = type === 'cluster' ? 'endpoints' : 'route'
    const subscription = this.#subscriptions.get(dependent)
    const names = type === 'cluster' ? changed.map(({ name }) => name) : resources.route.keys()
    for (const name of names)
      if (subscription?.names.has(name) && resources[dependent].has(name) && !subscription.rejected.has(name))
        subscription.awaited.add(name)
  }
}

function batchSizeOf(type: ResourceType, { resources }: Snapshot): number {
  // Envoy acknowledges a secret that it rejected before, so bisecting would reveal nothing.
  if (type === 'secret') return 1
  // Envoy reads nothing while it builds clusters, not even a deny, and one intention can give a transparent proxy hundreds.
  return type === 'cluster' && resources.listener.keys().some(isOutboundListener) ? 10 : Infinity
}

function refuseMoreNames(count: number, type: ResourceType): void {
  if (count > namesMax)
    throw new TooManyNames(`a stream can subscribe to at most ${namesMax} resources of type ${type}`)
}

/** The fast path: true for most types after most requests, so it avoids copying. */
function isUpToDate(
  { isWildcard, names, sent, awaited, hasResponse }: Subscription,
  current: ReadonlyMap<string, EncodedResource>,
  removes: boolean,
): boolean {
  if (awaited.size > 0 || !hasResponse) return false
  for (const { name, version } of current.values())
    if (sent.get(name)?.version !== version && (isWildcard || names.has(name))) return false
  if (removes) for (const name of sent.keys()) if (!current.has(name)) return false
  return true
}

function settle(
  subscription: Subscription,
  { nonce, error }: Request,
  dialect: Dialect,
): RejectedResources | undefined {
  const { unanswered, changed, held, sent, awaited, rejected } = subscription
  if (unanswered?.nonce !== nonce) return undefined
  subscription.unanswered = undefined
  if (error !== undefined && dialect === 'delta' && changed.length > 0) {
    // Envoy may have dropped any part of the response. Resend the resources in halves until the rejected one is isolated.
    const again = changed.length > 1 ? changed.map(({ name }) => name) : []
    for (const name of again) if (sent.has(name)) awaited.add(name)
    for (const name of unanswered.removed) if (held.has(name)) awaited.add(name)
    subscription.resourcesMax = changed.length > 1 ? Math.ceil(changed.length / 2) : Infinity
    if (changed.length > 1) return undefined
  } else for (const name of unanswered.removed) held.delete(name)
  const blamed = new Set(error === undefined ? [] : blamedFor(error, unanswered, changed))
  for (const resource of changed.filter(({ name }) => sent.has(name))) {
    if (blamed.has(resource)) rejected.add(resource.name)
    else held.set(resource.name, resource)
  }
  return error === undefined ? undefined : { resources: [...blamed], message: error }
}

/** gRPC libraries apply the valid resources in a response, and name the invalid ones in their error. */
function blamedFor(
  error: string,
  response: Response,
  changed: readonly EncodedResource[],
): readonly EncodedResource[] {
  if (response.resources.length === 1) return changed
  const named = new Set(response.resources.filter(({ name }) => mentions(error, name)))
  return named.size > 0 ? changed.filter((each) => named.has(each)) : changed
}

/** Matches whole words only, because one listener's name may be a prefix of another's. */
function mentions(text: string, name: string): boolean {
  const isInWord = (at: number): boolean => /[\w-]/.test(text.charAt(at))
  for (let at = text.indexOf(name); at >= 0 && name !== ''; at = text.indexOf(name, at + 1))
    if (!isInWord(at - 1) && !isInWord(at + name.length)) return true
  return false
}

function changeNames(subscription: Subscription, request: Request, { isFirst }: { isFirst: boolean }): void {
  for (const name of request.unsubscribe) drop(subscription, name)
  for (const name of request.subscribe) {
    // The last stream may have ended between a changed cluster and its endpoints.
    const isAtClient = isFirst && subscription.sent.has(name) && request.type !== 'endpoints'
    add(subscription, name, request.type)
    if (isAtClient) subscription.awaited.delete(name)
  }
}

function replaceNames(subscription: Subscription, { type, subscribe, nonce }: Request): void {
  if (subscribe.length === 0 && subscription.isWildcard && subscription.names.size === 0) return
  const wanted = new Set(subscribe)
  for (const name of [...subscription.names, '*']) if (!wanted.has(name)) drop(subscription, name)
  for (const name of wanted) if (!subscription.names.has(name)) add(subscription, name, type)
  // A client that has dropped all names forgets the nonce, and ignores any response in flight.
  if (wanted.size === 0 || nonce === '') subscription.unanswered = undefined
}

function add(subscription: Subscription, name: string, type: ResourceType): void {
  if (!subscription.names.has(name)) subscription.bytes += bytesOfText(name)
  subscription.names.add(name)
  if (name === '*' && isListed(type)) subscription.isWildcard = true
  else subscription.awaited.add(name)
}

function drop(subscription: Subscription, name: string): void {
  const { names, sent, held, awaited, rejected } = subscription
  if (names.has(name)) subscription.bytes -= bytesOfText(name)
  for (const set of [names, sent, held, awaited, rejected]) set.delete(name)
  if (name !== '*' || !subscription.isWildcard) return
  subscription.isWildcard = false
  for (const other of sent.keys()) if (!names.has(other)) drop(subscription, other)
}
