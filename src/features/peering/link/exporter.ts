/** Sends each exported service when it has changed and the stream has room. It queues names, never messages. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Steps } from '../../../base/steps.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Request } from '../../../gen/peering/Request.ts'
import type { Resource } from '../../../gen/peering/Resource.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { foldCase } from '../../../state/topics.ts'
import type { Exports } from '../core/exports.ts'
import { ServiceExport } from '../core/service-export.ts'
import type { Channel } from '../protocol/channel.ts'
import { encode, listedNamesMax, resourceTypes } from '../protocol/messages.ts'
import { excerpt } from '../protocol/peer-error.ts'
import { isSameLink, roleOf } from '../state/peerings.ts'
import type { LinkRecord } from './store.ts'
import { Workload } from './workload.ts'

/** Above this, the next service waits until the peer has read. It is then sent as it is by that time. */
const queuedBytesMax = 262_144
/** No topic tells when the servers change. */
const addressesIntervalMs = 5_000

const knownTypes: readonly string[] = Object.values(resourceTypes)

interface ExportedService {
  readonly state: ServiceExport
  unwatch: Stop
  /**
   * Of its oldest unanswered message, and of its newest. With the newest alone, a service that changes faster than the
   * peer answers would never learn of a rejection.
   */
  nonces: readonly string[]
}

export interface ExporterPorts {
  readonly registry: Pick<Registry, 'state' | 'datacenter' | 'readBarrier'>
  readonly clock: Clock
  readonly exportsOf: (peer: string) => Exports
  /** Where peers reach our servers. */
  readonly serverAddresses: () => readonly string[]
}

interface ExporterParts extends ExporterPorts {
  readonly record: Pick<LinkRecord, 'opened' | 'current'>
  readonly channel: Pick<Channel, 'queuedBytes' | 'call'>
  readonly send: (resource: Resource) => void
}

export class Exporter {
  readonly #parts: ExporterParts
  readonly #workload: Workload
  readonly #subscribed = new Set<string>()
  /** By the case-folded name, which `#due` and `#nonces` have too. */
  readonly #services = new Map<string, ExportedService>()
  /** In the order of their changes, so that a busy service cannot starve the others. */
  readonly #due = new Set<string>()
  /** The service of each awaited answer, by its nonce. */
  readonly #nonces = new Map<string, string>()
  #lastNonce = 0
  #sentNames: readonly string[] | undefined
  #sentAddresses: readonly string[] | undefined
  #isListDue = true
  #unwatchList: Stop = () => {}
  #wake = (): void => {}

  constructor(parts: ExporterParts) {
    this.#parts = parts
    this.#workload = new Workload(parts.clock)
  }

  get problems(): readonly string[] {
    return [...this.#services.values()].flatMap(({ state: { name, problem } }) =>
      problem === undefined ? [] : `export of ${excerpt(name, 64)}: ${problem}`,
    )
  }

  task(): LeaderTask {
    const { record, channel } = this.#parts
    const sendsAddresses = roleOf(record.opened).kind === 'acceptor'
    return {
      purpose: `export to the peer ${record.opened.name}`,
      start: (wake) => {
        this.#wake = wake
        channel.call.stream.on('drain', wake)
        return () => {
          this.#unwatchList()
          for (const { unwatch } of this.#services.values()) unwatch()
        }
      },
      run: async (life) => {
        if (sendsAddresses) this.#sendAddresses()
        await this.#pass(life)
        await this.#workload.rest(life)
        return sendsAddresses ? addressesIntervalMs : undefined
      },
    }
  }

  /** A subscription, an acknowledgement or a rejection. Nothing is sent again for a repeated one. */
  take({ type = '', nonce = '', error }: Request): void {
    if (!nonce && knownTypes.includes(type) && !this.#subscribed.has(type)) {
      this.#subscribed.add(type)
      this.#wake()
    }
    const name = this.#nonces.get(nonce)
    const service = name === undefined ? undefined : this.#services.get(name)
    if (name === undefined || !service) return
    const isNewest = nonce === service.nonces.at(-1)
    this.#expectAnswers(name, service, isNewest ? [] : service.nonces.slice(1))
    if (!error) return
    service.state.noteRejection(error.text ?? '', { isNewest })
    this.#markDue(name)
  }

  async #pass(life: Cancellation): Promise<void> {
    const { record, registry, channel } = this.#parts
    const isSubscribed =
      this.#subscribed.has(resourceTypes.list) && this.#subscribed.has(resourceTypes.service)
    const hasRoom = (): boolean => channel.queuedBytes <= queuedBytesMax
    if (!isSubscribed || !hasRoom() || (!this.#isListDue && this.#due.size === 0)) return
    // A deposed leader may lack an export or an instance, and the peer would delete it.
    await registry.readBarrier('default')
    // The stream outlives its peering for a moment. A new one of that name may have other exports, for another peer.
    if (life.cancelled || !isSameLink(record.opened, record.current())) return
    if (this.#isListDue) await this.#workload.run(this.#sendList(life))
    // A copy, so that a service that keeps changing cannot keep the pass from ending.
    for (const name of Array.from(this.#due)) {
      if (life.cancelled || !hasRoom()) return
      // An export that was withdrawn during this pass must not leave once more.
      if (this.#isListDue) return this.#wake()
      await this.#workload.run(this.#sendService(name, life))
    }
  }

  *#sendList(life: Cancellation): Steps<void> {
    const { record, registry, exportsOf } = this.#parts
    const { names, topics } = exportsOf(record.opened.name)
    this.#isListDue = false
    this.#unwatchList = registry.state.watch(topics, () => {
      this.#isListDue = true
      this.#wake()
    })
    if (sameContent(names, this.#sentNames)) return
    this.#follow(names)
    if (!this.#sentNames) yield* this.#readSpellings(life)
    // At each list, Consul deletes a whole service if one of its instances spells the name in a way that the list lacks.
    const spellings = [...this.#services.values()].flatMap(({ state }) => [...state.spellings])
    const listed = [...new Set([...names, ...spellings])].slice(0, Math.max(names.length, listedNamesMax))
    this.#send(resourceTypes.list, 'exported-service-list', encode('Names', { names: listed }))
    this.#sentNames = names
  }

  *#readSpellings(life: Cancellation): Steps<void> {
    for (const { state } of this.#services.values()) {
      if (life.cancelled) return
      const query = this.#parts.registry.state.instances(state.name)
      yield* query.prepare?.() ?? []
      yield state.assumeStored(query.run().value)
    }
  }

  #follow(names: readonly string[]): void {
    const spellings = new Map(names.map((name) => [foldCase(name), name]))
    for (const [name, service] of this.#services) {
      if (spellings.has(name)) continue
      service.unwatch()
      this.#expectAnswers(name, service, [])
      for (const byName of [this.#services, this.#due]) byName.delete(name)
    }
    for (const [name, spelling] of spellings) {
      if (this.#services.has(name)) continue
      this.#services.set(name, { state: new ServiceExport(spelling), unwatch: () => {}, nonces: [] })
      this.#due.add(name)
    }
  }

  *#sendService(name: string, life: Cancellation): Steps<void> {
    const { state, datacenter } = this.#parts.registry
    const service = this.#services.get(name)
    invariant(service, 'only an exported service is due')
    const query = state.instances(service.state.name)
    yield* query.prepare?.() ?? []
    if (life.cancelled) return
    this.#due.delete(name)
    service.unwatch()
    service.unwatch = state.watch(query.topics, () => this.#markDue(name))
    const content = yield* service.state.next(query.run().value, datacenter)
    if (!content) return
    const nonce = this.#send(resourceTypes.service, service.state.name, content)
    this.#expectAnswers(name, service, [...service.nonces.slice(0, 1), nonce])
    if (service.state.needsRepeat) this.#markDue(name)
  }

  #markDue(name: string): void {
    this.#due.add(name)
    this.#wake()
  }

  #expectAnswers(name: string, service: ExportedService, nonces: readonly string[]): void {
    for (const nonce of service.nonces) this.#nonces.delete(nonce)
    for (const nonce of nonces) this.#nonces.set(nonce, name)
    service.nonces = nonces
  }

  #sendAddresses(): void {
    if (!this.#subscribed.has(resourceTypes.addresses)) return
    const addresses = this.#parts.serverAddresses()
    if (addresses.length === 0 || sameContent(addresses, this.#sentAddresses)) return
    this.#send(resourceTypes.addresses, 'server-addrs', encode('Names', { names: [...addresses] }))
    this.#sentAddresses = addresses
  }

  /** Returns the nonce. */
  #send(type: string, id: string, value: Buffer): string {
    const nonce = String(++this.#lastNonce)
    this.#parts.send({ nonce, type, id, content: { type, value }, operation: 1 })
    return nonce
  }
}
