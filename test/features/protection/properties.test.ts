/** What holds for every threshold, size and order of events. */
import { expect, test } from 'vitest'
import { seededRandom, shuffle, type Random } from '../../../src/base/random.ts'
import type { CheckStatus, Command } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { newStore } from '../../support/new-store.ts'

/** A service in a state without a leader. Time passes only where a test says so. */
class Service {
  readonly random: Random
  readonly threshold: number
  /** The instances that run, oldest first. */
  running: string[] = []
  readonly #store = newStore()
  #names = 0

  constructor(seed: number) {
    this.random = seededRandom(seed)
    this.threshold = this.pick([0.5, 0.6, 0.85, 1, (1 + this.random.below(100)) / 100])
    this.#apply({ type: 'raise-format-level', level: 5 })
    const policy = { threshold: this.threshold, windowMs: 60_000, durationMs: 900_000 }
    const size = this.pick([1, 1, 2, 3, 4, 7, 12])
    // The leader writes the policy at some moment after the first registration.
    const early = 1 + this.random.below(size)
    this.start(early)
    this.#apply({ type: 'protect-service', service: 'web', policy })
    this.start(size - early)
  }

  pick<T>(items: readonly T[]): T {
    return items[this.random.below(items.length)] as T
  }

  #apply(command: Command): void {
    this.#store.apply(this.#store.applied + 1, command)
  }

  set(names: readonly string[], status: CheckStatus): void {
    for (const name of names) {
      const checks = [aCheck({ serviceId: 'web-1', status })]
      this.#apply({
        type: 'register',
        node: aNode({ name }),
        skipNodeUpdate: false,
        service: aService(),
        checks,
      })
    }
  }

  start(count: number): void {
    const names = Array.from({ length: count }, () => `n${this.#names++}`)
    this.set(names, 'critical')
    this.set(names, 'passing')
    this.running.push(...names)
  }

  stop(names: readonly string[]): void {
    this.set(names, 'critical')
    this.running = this.running.filter((name) => !names.includes(name))
  }

  passWindow(): void {
    const upTo = this.#store.applied
    this.#apply({ type: 'age-instances', service: 'web', field: 'newSince', upTo })
    this.#apply({ type: 'advance-protection', service: 'web', step: { kind: 'forget', upTo } })
  }

  /** Replaces all instances in batches, and leaves the stopped ones registered. */
  deploy(orderOf: () => 'stop first' | 'start first', afterBatch: () => void): void {
    const old = shuffle([...this.running], this.random)
    while (old.length > 0) {
      const batch = old.splice(0, this.pick([1, 1, 2, old.length]))
      const isStartFirst = orderOf() === 'start first'
      if (isStartFirst) this.start(batch.length)
      this.stop(batch)
      if (!isStartFirst) this.start(batch.length)
      afterBatch()
    }
  }

  get inDns(): ReadonlySet<string> {
    const instances = this.#store.instances('web').run().value
    const usable = instances.filter(
      ({ checks, protectedAs }) => protectedAs || checks[0]?.status !== 'critical',
    )
    return new Set(usable.map(({ node }) => node.name))
  }

  expectInDns(names: readonly string[]): void {
    expect(this.inDns, `threshold ${this.threshold}`).toEqual(new Set(names))
  }
}

function forSeeds(check: (service: Service) => void): void {
  for (let seed = 1; seed <= 100; seed++) {
    try {
      check(new Service(seed))
    } catch (cause) {
      throw new Error(`seed ${seed} failed`, { cause })
    }
  }
}

const orders = ['stop first', 'start first'] as const

test.each(orders)('deployments that %s leave no replaced instance, however fast they follow', (order) => {
  forSeeds((service) => {
    for (let round = 0; round < 3; round++) {
      service.deploy(
        () => order,
        () => {
          service.expectInDns(service.running)
          if (service.random.below(4) === 0) service.passWindow()
        },
      )
    }
  })
})

test('a failure right after any deployment keeps all of its instances, and none that it replaced', () => {
  forSeeds((service) => {
    service.passWindow()
    service.deploy(
      () => service.pick(orders),
      () => service.expectInDns(service.running),
    )
    service.set(shuffle([...service.running], service.random), 'critical')
    service.expectInDns(service.running)
  })
})

test('instances that have all just started and then fail together are all kept', () => {
  forSeeds((service) => {
    for (const name of shuffle([...service.running], service.random)) {
      service.set([name], 'critical')
      expect(service.inDns.size).toBeGreaterThan(0)
    }
    service.expectInDns(service.running)
  })
})

test('whatever flaps, DNS has those that are up, or all while these are too few', () => {
  forSeeds((service) => {
    service.passWindow()
    const { running, threshold } = service
    const up = new Set(running)
    for (let round = 0; round < 40; round++) {
      const [name, status] = [
        service.pick(running),
        service.pick(['passing', 'warning', 'critical', 'critical'] as const),
      ]
      service.set([name], status)
      if (status === 'critical') up.delete(name)
      else up.add(name)
      service.expectInDns(up.size / running.length < threshold ? running : [...up])
    }
  })
})
