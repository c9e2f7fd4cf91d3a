/** Replaces the cached data about the agent's own node with its registrations, while the catalog cannot be kept in sync with them. */
import type { CatalogSync } from '../../../../agent/local/sync/anti-entropy.ts'
import { callOf } from '../../../../api/call.ts'
import type { RouteTable } from '../../../../api/routing/route-table.ts'
import type { Clock } from '../../../../base/clock.ts'
import type { Stop } from '../../../../base/stop.ts'
import type { Authorizer } from '../../../../ports/access.ts'
import { apiRequest } from '../../../../ports/request.ts'
import type { ClassifiedRequest } from '../../../../ports/route.ts'
import type { CheckRecord, NodeRecord, ServiceData, ServiceInstance } from '../../../../state/records.ts'
import { foldCase } from '../../../../state/topics.ts'
import { localChecks, nameOf } from '../../protocol.ts'
import type { Cache, EntryRef } from '../cache.ts'
import type { Content, Entry } from '../entry.ts'
import type { View } from '../view.ts'
import { ownHost, type OwnHost } from './host.ts'
import { keptFieldsOf, type KeptFields } from './kept-fields.ts'
import { overlaysIn, OwnOverrides } from './overrides.ts'
import { withOwnChecks, withOwnInstances, withOwnNode, withOwnTags } from './records.ts'
import { withOwnTexts } from './replies.ts'
import type { Own } from './rows.ts'
import { SharedNames } from './shared-names.ts'
import { isRaised, nextShown, type Sent, type Shown } from './shown.ts'

/** Tokens may change, and one that was rejected may be accepted later. */
const refreshMs = 2_000

export interface LocalNode {
  readonly catalogSync: CatalogSync
  denials(): ReadonlyMap<string, string>
  /** Resolves when the catalog has every change made so far, or after a timeout. */
  settled(): Promise<void>
}

export interface OwnNodeParts {
  readonly cache: Cache
  readonly clock: Clock
  readonly datacenter: string
  readonly nodeName: string
  readonly classify: RouteTable['classify']
  /** The secrets of the tokens with which the agent may read its overrides. */
  readonly secrets: () => readonly string[]
  readonly dnsSecret: () => string
  /** In another namespace. A drain of the host must hold even if no server has copied it here yet. */
  readonly inDefault?: OwnNode | undefined
}

interface Running {
  readonly local: LocalNode
  readonly overrides: OwnOverrides
  /** Stands in for the catalog until the agent has read it. */
  readonly servicesAtStart: ReadonlyMap<string, ServiceData>
}

function keptFieldsIn({ local: { catalogSync }, overrides, servicesAtStart }: Running): KeptFields {
  const published = catalogSync.published()?.services ?? servicesAtStart
  return keptFieldsOf(catalogSync.registrations().services, published, overrides.content !== undefined)
}

export class OwnNode {
  readonly sharedNames: SharedNames
  readonly #parts: OwnNodeParts
  /** By entry or last reply. Only for those that the agent has changed, or may have to. */
  readonly #shown = new WeakMap<object, Shown & { readonly madeWith: OwnHost | undefined }>()
  #running: Running | undefined
  /** Undefined after a local change. */
  #host: OwnHost | undefined
  #overridesUsed: Content | undefined
  #hostOverridesUsed: Content | undefined
  /** Number of changes that readers have seen, and that the first update after an outage may lack. */
  #unsent = 0

  constructor(parts: OwnNodeParts) {
    this.#parts = parts
    this.sharedNames = new SharedNames(parts.cache)
  }

  /** Until then, all readers get what servers have sent. */
  start(local: LocalNode): Stop {
    const { cache, clock, secrets } = this.#parts
    const overrides = new OwnOverrides(cache, this.#parts.nodeName)
    const servicesAtStart = new Map(local.catalogSync.registrations().services)
    const running = (this.#running = { local, overrides, servicesAtStart })
    let cancel: Stop
    let answers = ''
    const refresh = (): void => {
      // The catalog accepts or rejects a registration some time after the local change.
      const now = [...local.denials().keys(), ...keptFieldsIn(running)].join()
      if (now !== answers) [this.#host, answers] = [undefined, now]
      overrides.follow(secrets())
      this.sharedNames.follow(this.#parts.dnsSecret())
      cancel = clock.after(refreshMs, refresh)
    }
    refresh()
    let isWaking = false
    const unwatch = local.catalogSync.changes.add(() => {
      this.#host = undefined
      if (isWaking) return
      isWaking = true
      clock.soon(() => {
        isWaking = false
        if (this.#unsent > 0 || local.catalogSync.isUnanswered()) {
          this.#unsent++
          const done = (): number => this.#unsent--
          void local.settled().then(done, done)
        }
        for (const held of cache.held()) if (this.applies(held)) held.entry.wake()
      })
    })
    return () => {
      cancel()
      unwatch()
    }
  }

  /** Whether the agent knows its node better than this entry does. */
  applies({ view, entry }: EntryRef): boolean {
    if (!this.#running) return false
    return (
      view.isCutOff(entry) ||
      entry.contact?.knownLeader === false ||
      this.#unsent > 0 ||
      this.#running.local.catalogSync.isUnanswered()
    )
  }

  /** Undefined if readers get the content of the entry as it is. */
  shown(held: EntryRef): Shown | undefined {
    const { view, entry } = held
    return this.#show(held, entry, entry.content as Content, (own) => this.#rowsOf(entry, view, own))
  }

  /** Like `shown`, for the rows of a last reply. `held` provides the token's permissions and whether servers are reachable. */
  shownReply(held: EntryRef, request: ClassifiedRequest, sent: Sent): Shown | undefined {
    return this.#show(held, sent, sent, (own) => this.#textsOf(sent.rows, request, own))
  }

  /** For DNS, which may know more about the permissions than the entry shows. Undefined if the entry applies unchanged. */
  own(held: EntryRef, viewer?: Pick<Authorizer, 'allows'>): Own | undefined {
    return this.applies(held) ? withRights(this.#currentHost(), held, viewer) : undefined
  }

  #show(
    held: EntryRef,
    owner: object,
    sent: Sent,
    rowsWith: (own: Own) => readonly unknown[],
  ): Shown | undefined {
    const madeWith = this.applies(held) ? this.#currentHost() : undefined
    let shown = this.#shown.get(owner)
    if (!shown && !madeWith) return undefined
    if (!shown || shown.sent !== sent || shown.madeWith !== madeWith) {
      const rows = madeWith ? rowsWith(withRights(madeWith, held)) : sent.rows
      shown = { ...nextShown(shown, sent, rows), madeWith }
      if (madeWith || isRaised(shown)) this.#shown.set(owner, shown)
      else this.#shown.delete(owner)
    }
    return isRaised(shown) ? shown : undefined
  }

  #currentHost(): OwnHost {
    const running = this.#running as Running
    const { local, overrides } = running
    const { content } = overrides
    if (content !== this.#overridesUsed) [this.#host, this.#overridesUsed] = [undefined, content]
    const { inDefault } = this.#parts
    const ofHost = inDefault && inDefault.#running?.overrides.content
    if (ofHost !== this.#hostOverridesUsed) [this.#host, this.#hostOverridesUsed] = [undefined, ofHost]
    return (this.#host ??= ownHost(
      local.catalogSync.registrations(),
      content && overlaysIn(content),
      local.denials(),
      keptFieldsIn(running),
      ofHost && overlaysIn(ofHost).filter(({ serviceId }) => serviceId === ''),
    ))
  }

  #rowsOf({ kind, subject, content, isShared }: Entry, view: View, own: Own): readonly unknown[] {
    const { rows, marks } = content as Content
    const name = nameOf(subject)
    const sharedNames = new Set(marks.sharedNames)
    const isLocal = (service: string): boolean => !sharedNames.has(foldCase(service))
    const isOwn = name === foldCase(own.host.record.name)
    const checks = (isListed: (check: CheckRecord) => boolean): readonly unknown[] =>
      withOwnChecks(rows as readonly CheckRecord[], own, isListed)
    switch (kind) {
      case 'service':
        return isShared ? rows : withOwnInstances(rows as readonly ServiceInstance[], own, name)
      case 'service-checks':
        return isShared ? rows : checks(({ serviceName }) => foldCase(serviceName) === name)
      case 'node-checks':
        return isOwn ? checks(() => true) : rows
      case 'checks':
        return checks(
          ({ status, serviceName }) => ['any', localChecks, status].includes(name) && isLocal(serviceName),
        )
      case 'node':
        return isOwn ? withOwnNode(rows as readonly NodeRecord[], own, true) : rows
      case 'nodes':
        return withOwnNode(rows as readonly NodeRecord[], own, false)
      case 'services':
        return withOwnTags(rows as readonly string[], own, {
          isLocal,
          changedInstances: (service) => this.#changedInstances(view, service),
        })
      case 'reply':
        return content?.marks.frame?.before === '['
          ? this.#textsOf(rows, this.#parts.classify(apiRequest('GET', name)), own)
          : rows
      default:
        return rows
    }
  }

  #changedInstances(view: View, service: string): readonly ServiceInstance[] | undefined {
    const entry = view.entries.get(`service:${foldCase(service)}`)
    const isUsable = entry && !entry.isShared && view.statusOf(entry) === 'usable'
    return isUsable
      ? (this.shown({ view, entry })?.rows as readonly ServiceInstance[] | undefined)
      : undefined
  }

  #textsOf(rows: readonly unknown[], request: ClassifiedRequest, own: Own): readonly unknown[] {
    const list = request.route.listsInstances
    if (!list) return rows
    const { rest: service, query } = callOf(request)
    return withOwnTexts(rows as readonly string[], own, {
      list,
      service,
      query,
      datacenter: this.#parts.datacenter,
      namespace: request.namespace,
    })
  }
}

function withRights(own: OwnHost, { view, entry }: EntryRef, viewer?: Pick<Authorizer, 'allows'>): Own {
  const { head } = view
  const isValid = view.permits(entry.contact?.heardAtMs ?? Number.NEGATIVE_INFINITY)
  const readsAll = (resource: 'node' | 'service'): boolean =>
    isValid && (head?.rights === undefined || head.readsAll?.includes(resource) === true)
  const sees = (resource: 'node' | 'service', name: string): boolean =>
    readsAll(resource) || viewer?.allows(resource, 'read', name) === true
  return {
    ...own,
    seesNode: sees('node', own.host.record.name),
    seesService: (name) => sees('service', name),
  }
}
