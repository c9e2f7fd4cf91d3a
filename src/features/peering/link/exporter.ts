/** Sends each exported service when it has changed and the stream has room. It queues names, never messages. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { counted } from '../../../base/counted.ts'
import { invariant } from '../../../base/invariant.ts'
import type { Steps } from '../../../base/steps.ts'
import type { Stop } from '../../../base/stop.ts'
import { formatBytes } from '../../../base/syntax/bytes.ts'
import type { Request } from '../../../gen/peering/Request.ts'
import type { Resource } from '../../../gen/peering/Resource.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { LeaderTask } from '../../../server/leader/task-loop.ts'
import { sameContent } from '../../../state/tables/same-content.ts'
import { exportMessage, isSameMessage, type ExportMessage } from '../core/export-message.ts'
import type { Exports } from '../core/exports.ts'
import { messageBytesMax, type Channel } from '../protocol/channel.ts'
import { encode, resourceTypes } from '../protocol/messages.ts'
import { excerpt } from '../protocol/peer-error.ts'
import { isSameLink, roleOf } from '../state/peerings.ts'
import type { LinkRecord } from './store.ts'
import { Workload } from './workload.ts'

/** Above this, the next service waits until the peer has read. It is then sent as it is by that time. */
const queuedBytesMax = 262_144
/** Leaves room for the name and the type. */
const contentBytesMax = messageBytesMax - 8_192
/** No topic tells when the servers change. */
const addressesIntervalMs = 5_000

const knownTypes: readonly string[] = Object.values(resourceTypes)

interface ExportedService {
  unwatch: Stop
  sent?: ExportMessage
  nonce?: string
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
  /** By service. */
  readonly #problems = new Map<string, string>()
  readonly #workload: Workload
  readonly #subscribed = new Set<string>()
  readonly #services = new Map<string, ExportedService>()
  /** In the order of their changes, so that a busy service cannot starve the others. */
  readonly #due = new Set<string>()
  /** The service of each newest message, by its nonce. */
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
    return [...this.#problems.values()]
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
  take({ type = '', nonce, error }: Request): void {
    if (!nonce && knownTypes.includes(type) && !this.#subscribed.has(type)) {
      this.#subscribed.add(type)
      this.#wake()
    }
    const name = error && nonce ? this.#nonces.get(nonce) : undefined
    if (name !== undefined) this.#noteProblem(name, `the peer rejects it: ${excerpt(error?.text ?? '')}`)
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
    if (this.#isListDue) this.#sendList()
    // A copy, so that a service that keeps changing cannot keep the pass from ending.
    for (const name of Array.from(this.#due)) {
      if (life.cancelled || !hasRoom()) return
      // An export that was withdrawn during this pass must not leave once more.
      if (this.#isListDue) return this.#wake()
      await this.#workload.run(this.#sendService(name, life))
    }
  }

  #sendList(): void {
    const { record, registry, exportsOf } = this.#parts
    const { names, topics } = exportsOf(record.opened.name)
    this.#isListDue = false
    this.#unwatchList = registry.state.watch(topics, () => {
      this.#isListDue = true
      this.#wake()
    })
    if (!sameContent(names, this.#sentNames)) {
      this.#follow(new Set(names))
      this.#send(resourceTypes.list, 'exported-service-list', encode('Names', { names: [...names] }))
      this.#sentNames = names
    }
  }

  #follow(names: ReadonlySet<string>): void {
    for (const [name, { unwatch, nonce = '' }] of this.#services) {
      if (names.has(name)) continue
      unwatch()
      this.#nonces.delete(nonce)
      for (const byName of [this.#services, this.#due, this.#problems]) byName.delete(name)
    }
    for (const name of names.difference(this.#services)) {
      this.#services.set(name, { unwatch: () => {} })
      this.#due.add(name)
    }
  }

  *#sendService(name: string, life: Cancellation): Steps<void> {
    const { state, datacenter } = this.#parts.registry
    const service = this.#services.get(name)
    invariant(service, 'only an exported service is due')
    const query = state.instances(name)
    yield* query.prepare?.() ?? []
    if (life.cancelled) return
    this.#due.delete(name)
    service.unwatch = state.watch(query.topics, () => {
      this.#due.add(name)
      this.#wake()
    })
    const message = yield* exportMessage(query.run().value, { datacenter, bytesMax: contentBytesMax })
    if (service.sent && isSameMessage(service.sent, message)) return
    yield
    this.#nonces.delete(service.nonce ?? '')
    service.sent = message
    service.nonce = this.#send(resourceTypes.service, name, Buffer.concat(message.parts))
    this.#nonces.set(service.nonce, name)
    this.#problems.delete(name)
    if (message.omitted > 0) {
      const limit = `a message has at most ${formatBytes(messageBytesMax)}`
      this.#noteProblem(name, `${counted(message.omitted, 'instance')} left out, because ${limit}`)
    }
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

  #noteProblem(name: string, problem: string): void {
    this.#problems.set(name, `export of ${excerpt(name, 64)}: ${problem}`)
  }
}
