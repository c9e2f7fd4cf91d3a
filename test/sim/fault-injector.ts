import { shuffle } from '../../src/base/random.ts'
import type { Damage } from './disk.ts'
import type { Host } from './host.ts'
import { withoutFaults, type FaultKind } from './scenario.ts'
import type { World } from './world.ts'

/** Longer than any simulation. */
const foreverMs = 1e9
const damages: readonly Damage[] = ['middle', 'middle', 'snapshot', 'snapshot', 'everything']

/** Injects the faults of the chosen conditions until `end` is called. */
export class FaultInjector {
  readonly #world: World
  #isOver = false

  constructor(world: World) {
    this.#world = world
    if (world.scenario.faults.length > 0) this.#wait()
  }

  /** Repairs everything, or all but a minority. From now on the other servers must make progress. */
  end(): void {
    const { scenario, network, hosts } = this.#world
    this.#isOver = true
    this.#world.scenario = { ...scenario, ...withoutFaults }
    network.heal()
    for (const host of hosts) {
      host.thaw()
      if (host.disk.health !== 'well') host.crash()
      host.disk.medium.extraMs = 0
      host.disk.snapshots.isFull = false
      // No snapshot can replace a rotten entry during a restore, and ending the restore may need the peer that waits for it.
      if (scenario.tasks.includes('restore')) host.disk.rot(0)
      void host.start()
    }
    if (scenario.isPartlyHealed) this.#leaveBroken()
  }

  #leaveBroken(): void {
    const { broken, hosts, network, random } = this.#world
    const count = 1 + random.below((hosts.length - 1) >> 1)
    if (this.#world.scenario.faults.includes('lost-packets')) {
      const host = this.#leader() ?? (hosts[0] as Host)
      broken.add(host)
      return network.loseLargePackets(host, foreverMs)
    }
    for (const host of shuffle([...hosts], random).slice(0, count)) {
      broken.add(host)
      const fate = random.below(3)
      if (fate === 0) host.crash()
      for (const other of hosts) {
        if (other === host) continue
        if (fate === 1) network.cut(host, other, { durationMs: foreverMs })
        if (fate === 2) network.cut(other, host, { durationMs: foreverMs })
      }
    }
  }

  #leader(): Host | undefined {
    return this.#world.hosts.find(({ server }) => server?.status().role === 'leader')
  }

  /** A new leader may be cut off after a few messages, which leads to diverging logs (figure 8). */
  sawLeader(host: Host): void {
    const { hosts, network, random, scenario } = this.#world
    if (random.next() >= scenario.silencedRate) return
    const afterBatches = random.below(2) * random.below(5)
    const cut = { afterBatches, durationMs: scenario.multiplier * (500 + 2_000 * random.next()) }
    for (const other of hosts) if (other !== host) network.cut(host, other, cut)
  }

  /** A voter may lose power while it writes its vote, and return in time for another candidate. */
  sawVote(host: Host): void {
    const { heap, random, scenario } = this.#world
    if (random.next() >= scenario.lostVoteRate) return
    heap.after(scenario.diskMs * random.next(), () => this.crash(host, 3 * random.next()))
  }

  #wait(): void {
    const { heap, random, scenario } = this.#world
    heap.after(2 * scenario.faultEveryMs * random.next(), () => {
      if (this.#isOver) return
      this.#strike(scenario.faults[random.below(scenario.faults.length)] as FaultKind)
      this.#wait()
    })
  }

  #strike(kind: FaultKind): void {
    const { random, hosts, network } = this.#world
    const durationMs = 2_500 * random.next() ** 2
    const [victim, ...others] = shuffle([...hosts], random) as [Host, ...Host[]]
    switch (kind) {
      case 'split':
        return this.#split([victim, ...others.slice(0, random.below(others.length))], durationMs)
      case 'one-way':
        for (const other of others) network.cut(victim, other, { durationMs })
        return
      case 'partial':
        return this.#split([victim], durationMs, others.slice(0, 1))
      case 'slow-link':
        return this.#slowLink(victim, others[0], durationMs)
      case 'lost-packets':
        return network.loseLargePackets(
          this.#leader() ?? victim,
          4 * this.#world.scenario.multiplier * durationMs,
        )
      case 'failed-sync':
        if (victim.server) victim.disk.health = 'failing'
        return
      case 'hung-sync':
        return this.#hang(victim, durationMs)
      case 'frozen-disk':
        return this.#block('frozenUntilMs', victim, durationMs)
      case 'full-disk':
        this.#fill(victim, durationMs)
        return this.#block('fullUntilMs', victim, durationMs)
      case 'bit-rot':
        return this.#damage(victim, damages[random.below(damages.length)] as Damage)
      case 'lost-tail':
        return this.#loseTail(victim, others, durationMs)
      case 'rot-while-running':
        return victim.disk.rot(random.below((victim.server?.status().applied ?? 0) + 1))
      case 'crash':
        return this.crash(victim, durationMs)
      case 'blackout':
        for (const host of hosts) this.crash(host, durationMs * random.next())
        return
      case 'pause':
        return victim.freeze(durationMs)
      case 'slow-disk':
        return this.#slowDown(victim, durationMs)
      case 'reset':
        return network.breakAll(victim)
    }
  }

  #split(side: readonly Host[], durationMs: number, others = this.#world.hosts): void {
    const { network } = this.#world
    for (const host of others) {
      if (side.includes(host)) continue
      for (const other of side) {
        network.cut(host, other, { durationMs })
        network.cut(other, host, { durationMs })
      }
    }
  }

  crash(host: Host, downMs: number): void {
    host.crash()
    this.#world.heap.after(downMs, () => void host.start())
  }

  #slowLink(host: Host, peer: Host | undefined, durationMs: number): void {
    const { heap, network, scenario } = this.#world
    if (!peer) return
    network.slowDown(host, peer, (scenario.multiplier * durationMs) / 10)
    heap.after(durationMs, () => network.slowDown(host, peer, 0))
  }

  /** Lasts until an operator notices and restarts the computer. */
  #hang(host: Host, durationMs: number): void {
    if (!host.server) return
    host.disk.health = 'hanging'
    this.#world.heap.after(durationMs, () => {
      if (host.disk.health === 'hanging') this.crash(host, 0)
    })
  }

  #fill(host: Host, durationMs: number): void {
    host.disk.snapshots.isFull = true
    this.#world.heap.after(durationMs, () => {
      host.disk.snapshots.isFull = false
    })
  }

  /** Hits one disk or, like shared storage, all of them. */
  #block(how: 'frozenUntilMs' | 'fullUntilMs', victim: Host, durationMs: number): void {
    const { heap, hosts, random, scenario } = this.#world
    const untilMs = Math.min(scenario.faultsMs, heap.nowMs + 3 * scenario.multiplier * durationMs)
    for (const host of random.below(2) === 0 ? hosts : [victim]) host.disk.medium[how] = untilMs
  }

  /** Most dangerous when one server has missed the newest entries, and another one that has them is away. */
  #loseTail(victim: Host, [behind, away]: readonly Host[], durationMs: number): void {
    const { heap, random, scenario } = this.#world
    if (behind && random.below(2) === 0) this.crash(behind, durationMs)
    heap.after(durationMs, () => {
      if (this.#isOver) return
      this.#damage(victim, 'tail')
      if (away && random.below(2) === 0) this.crash(away, scenario.multiplier * 4_000 * random.next())
    })
  }

  /** Damages a minority at most, since only a healthy majority is certain to elect a leader. */
  #damage(host: Host, what: Damage): void {
    const { hosts, network, random, replaced } = this.#world
    const lacking = hosts.filter((other) => other === host || other.disk.lacksData).length
    if (!host.server || replaced.size > 0 || lacking > (what === 'everything' ? 1 : (hosts.length - 1) >> 1))
      return
    if (hosts.some(({ disk }) => disk.medium.isLost)) return
    this.crash(host, 1 + 500 * random.next())
    host.losses++
    network.forget(host)
    void host.disk.damage(what)
  }

  #slowDown(host: Host, durationMs: number): void {
    const { heap, scenario } = this.#world
    host.disk.medium.extraMs = (scenario.multiplier * durationMs) / 4
    heap.after(durationMs, () => {
      host.disk.medium.extraMs = 0
    })
  }
}
