import { firstLevel, newestLevel } from '../../src/domain/format-level.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { Clock } from '../../src/base/clock.ts'
import { FormatLevels } from '../../src/server/raft-group/format-levels.ts'
import type { ServerMember } from '../../src/agent/membership/tags.ts'
import type { RaftServer } from '../../src/raft/driver/types.ts'
import type { Host } from './host.ts'
import type { World } from './world.ts'

/**
 * The release that each host runs, given by its format level. In most simulations some servers start with
 * 0.1.0, and are upgraded one by one or never.
 */
export class Releases {
  readonly #world: World
  /** The release that the next start of a host uses. */
  readonly #installed = new Map<Host, number>()

  constructor(world: World) {
    this.#world = world
    const { random, scenario, hosts } = world
    // A real leader checks the release of servers before it adds them. This is not simulated.
    const hasNewcomers = scenario.tasks.includes('members') || scenario.faults.includes('bit-rot')
    if (hasNewcomers || random.below(4) === 0) return
    for (const host of hosts) if (random.below(3) > 0) this.#installed.set(host, firstLevel)
    for (const host of this.#installed.keys()) if (random.below(4) > 0) this.#upgrade(host)
  }

  installedOn(host: Host): number {
    return this.#installed.get(host) ?? newestLevel
  }

  #upgrade(host: Host): void {
    const { heap, random, faultInjector, scenario } = this.#world
    heap.after(0.8 * scenario.faultsMs * random.next(), () => {
      this.#installed.set(host, newestLevel)
      faultInjector.crash(host, 200 * random.next())
    })
  }

  /**
   * Runs the leader's management of the format level, as in an agent.
   * Gossip reports the release that a host ran last.
   */
  levelsFor(host: Host, raft: RaftServer, clock: Clock): FormatLevels {
    const { hosts } = this.#world
    const members = (): ServerMember[] =>
      hosts.map(({ id, machine }) => {
        const place = { id, node: id, host: id, address: `${id}:8300`, status: 'alive' } as const
        return {
          ...place,
          expect: 0,
          build: '',
          cluster: '',
          founded: 0,
          formatLevel: machine.release,
          accepts: [],
        }
      })
    const servers = {
      alive: members,
      byId: (id: string) => members().find((member) => member.id === id),
      nameOf: (id: string) => id,
    }
    return new FormatLevels({ raft, state: host.machine, servers, clock, log: silentLogger })
  }
}
