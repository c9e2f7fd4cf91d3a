import { shuffle } from '../../src/base/random.ts'
import type { DiskCopy } from './disk.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

/**
 * Copies disks at random times. In the end a majority goes back to its copies and writes a second history, and then the
 * others return with the first. Raft's guarantees no longer hold, and either history may win. But no server may answer
 * from another one than its leader, and all must end with the same.
 */
export class OldCopies {
  readonly #world: World
  readonly #copies = new Map<Host, DiskCopy>()
  #newer: readonly Host[] = []
  /** True once there can be two histories. */
  isForked = false

  constructor(world: World) {
    this.#world = world
    const { heap, hosts, random, scenario } = world
    if (!scenario.hasOldCopies) return
    // Copies of about the same time make it likely that both histories use the same terms.
    const [fromMs, spreadMs] = [scenario.faultsMs * random.next(), random.below(2) * scenario.faultsMs]
    for (const host of hosts) heap.after(fromMs + (spreadMs / 2) * random.next(), () => this.#copy(host))
  }

  #copy(host: Host): void {
    const { commit = 0, durable = 0 } = host.server?.status() ?? {}
    if (Math.min(commit, durable) > 2 && !host.disk.lacksData) this.#copies.set(host, host.disk.copy())
    else this.#world.heap.after(100, () => this.#copy(host))
  }

  /** Returns false if the cluster is not in a condition for it. */
  goBack(): boolean {
    const { broken, founders, hosts, network, random } = this.#world
    const isWhole = (host: Host): boolean => {
      const voters = host.server?.status().configuration.servers.filter(({ voter }) => voter)
      return (
        voters?.length === hosts.length &&
        host.id === host.place &&
        !host.disk.lacksData &&
        this.#copies.has(host)
      )
    }
    if (hosts.length < 3 || broken.size > 0 || founders.length < hosts.length || !hosts.every(isWhole))
      return false
    this.isForked = true
    const shuffled = shuffle([...hosts], random)
    this.#newer = shuffled.splice(0, 1 + random.below((hosts.length - 1) >> 1))
    for (const host of this.#newer) if (random.below(3) > 0) host.crash()
    for (const host of shuffled) {
      host.crash()
      host.losses++
      host.disk.goBackTo(this.#copies.get(host) as DiskCopy)
      for (const other of this.#newer) {
        network.cut(host, other, { durationMs: 1e9 })
        network.cut(other, host, { durationMs: 1e9 })
      }
      this.#world.heap.after(this.#world.scenario.multiplier * 2_000, () => void host.start())
    }
    return true
  }

  bringBackNewer(): void {
    const { network } = this.#world
    for (const host of this.#newer) network.forget(host)
    network.heal()
    for (const host of this.#newer) {
      network.breakAll(host)
      void host.start()
    }
  }

  /** Called when a linearizable read is answered. */
  read(host: Host): void {
    const { hosts, history, refute } = this.#world
    const { leader: id, term } = host.server?.status() ?? {}
    const leader = hosts.find((each) => each.id === id && each.server?.status().term === term)
    if (!leader || history.lineage.areOneHistory(host.machine.state, leader.machine.state)) return
    refute(`${host.id} answers from a history that its leader ${leader.id} does not share`)
  }

  judge(): void {
    const { hosts, history, refute } = this.#world
    for (const host of hosts) {
      const other = hosts.find(
        ({ machine }) => !history.lineage.areOneHistory(machine.state, host.machine.state),
      )
      if (other) refute(`${host.id} and ${other.id} go on with different histories`)
      if (!host.server?.isCaughtUp()) refute(`${host.id} is not repaired`)
    }
  }
}
