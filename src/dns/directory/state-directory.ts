/** The registry of a server, read from its own state. */
import type { Clock } from '../../base/clock.ts'
import { Listeners } from '../../base/listeners.ts'
import type { Query, StateReader, Topic } from '../../state/reader.ts'
import { pending, type LocalDirectory, type AddressOwner, type Pending } from './directory.ts'
import { parseIp } from '../../base/ip.ts'
import { TimeSlice, type Steps } from '../../base/steps.ts'

/** While registrations keep changing, building the map of addresses may take this share of the time. */
const shareMax = 0.05

/** Changes when a long list is ready. */
const preparedTopic = 'dns-prepared'

export class StateDirectory implements LocalDirectory {
  readonly #state: StateReader
  readonly #clock: Clock
  #addressOwners: ReadonlyMap<string, AddressOwner> = new Map()
  #isCurrent = false
  #notBeforeMs = 0
  /** Keys of the queries whose lists are being built. */
  readonly #preparing = new Set<string>()
  #waiting = new Listeners()

  constructor(state: StateReader, clock: Clock) {
    this.#state = state
    this.#clock = clock
  }

  instances(service: string): ReturnType<LocalDirectory['instances']> {
    const query = this.#state.discovered(service)
    const { key, topics } = query
    if (query.peering?.()?.isAwaited) return { key, topics, run: () => ({ index: 1, value: pending }) }
    // Other directories copy the query, which its own methods would not survive.
    return this.#whenPrepared({ key, topics, run: () => query.run(), prepare: () => query.prepare?.() })
  }

  node(name: string): ReturnType<StateReader['node']> {
    return this.#state.node(name)
  }

  addressOwner(address: string): Query<AddressOwner | undefined> {
    const run = (): { index: number; value: AddressOwner | undefined } => {
      const beganMs = this.#clock.nowMs()
      if (!this.#isCurrent && beganMs >= this.#notBeforeMs) {
        this.#isCurrent = true
        this.#addressOwners = this.#findAddressOwners()
        const nowMs = this.#clock.nowMs()
        this.#notBeforeMs = nowMs + (nowMs - beganMs) / shareMax
      }
      return { index: 1, value: this.#addressOwners.get(address) }
    }
    return { key: `addressOwner:${address}`, topics: [], run }
  }

  watch(topics: readonly Topic[], run: () => void): () => void {
    if (!topics.includes(preparedTopic)) return this.#state.watch(topics, run)
    // Such an answer is not cached, and reads its other topics again anyway.
    return this.#waiting.add(run)
  }

  /** A long list is built in steps, so that other requests need not wait for it. */
  #whenPrepared<T>(query: Query<T>): Query<T | Pending> {
    const { key } = query
    const steps = query.prepare?.()
    if (!steps) return query
    if (!this.#preparing.has(key)) void this.#prepare(key, steps)
    return { key, topics: [preparedTopic], run: () => ({ index: 1, value: pending }) }
  }

  async #prepare(key: string, steps: Steps): Promise<void> {
    this.#preparing.add(key)
    const slice = new TimeSlice(this.#clock)
    await slice.renew()
    for (const _ of steps) if (slice.isUsedUp) await slice.renew()
    this.#preparing.delete(key)
    const waiting = this.#waiting
    this.#waiting = new Listeners()
    waiting.notify()
  }

  #findAddressOwners(): ReadonlyMap<string, AddressOwner> {
    const { topics, run } = this.#state.nodesWithServices()
    this.#state.watch(topics, () => (this.#isCurrent = false))
    const nodes = run().value
    const owners = new Map<string, AddressOwner>()
    const settle = (address: string, addressOwner: AddressOwner): void => {
      const key = parseIp(address)?.toString('hex')
      if (key !== undefined && !owners.has(key)) owners.set(key, addressOwner)
    }
    for (const { node } of nodes) settle(node.address, { kind: 'node', name: node.name })
    for (const { services } of nodes) {
      for (const { address, name } of services) {
        if (address !== '') settle(address, { kind: 'service', name })
      }
    }
    return owners
  }
}
