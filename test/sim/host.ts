import type { Clock } from '../../src/base/clock.ts'
import { isFailure } from '../../src/base/failure.ts'
import { firstLevel, newestLevel } from '../../src/domain/format-level.ts'
import { silentLogger } from '../../src/base/logger.ts'
import type { ServerId } from '../../src/raft/core/types.ts'
import { startRaft } from '../../src/raft/driver/raft-server.ts'
import type { RaftServer } from '../../src/raft/driver/types.ts'
import { Disk } from './disk.ts'
import { Machine } from './machine.ts'
import type { World } from './world.ts'

/** After a pause, sockets are read this much later than overdue timers run. */
const inputLagMs = 3
/** How often a leader checks whether the format level can rise. */
const lookEveryMs = 200

/** A computer that can crash, freeze and restart. Only its disk survives. */
export class Host {
  /** A single letter. */
  readonly place: string
  /** The letter, followed by a number for the second and later servers there. */
  id: ServerId
  disk: Disk
  machine: Machine
  /** Undefined while the process is down or opening its log. */
  server: RaftServer | undefined
  /** How often its disk was damaged. */
  losses = 0
  readonly #world: World
  /** Speed of its clock. */
  readonly #clockRate: number
  /** Counts processes, so that events scheduled by earlier ones are ignored. */
  #life = 0
  #isUp = false
  #frozenUntilMs = 0
  /** Events that were due while the process was frozen, in order. */
  #postponed: (() => void)[] = []
  #successors = 1
  #hasKeptFiles = false

  constructor(place: string, world: World) {
    this.place = place
    this.id = place
    this.#world = world
    this.#clockRate = 1 + world.scenario.clockDrift * (2 * world.random.next() - 1)
    this.disk = new Disk(this, world)
    this.machine = new Machine(this.id, world.history, newestLevel)
  }

  /**
   * Schedules an event for this process. It is dropped if the process ends, and delayed while it is
   * frozen. Returns a function that cancels it.
   */
  later(delayMs: number, run: () => void, kind: 'own' | 'input' = 'own'): () => void {
    const { heap } = this.#world
    const life = this.#life
    let isWanted = true
    const attempt = (): void => {
      if (!isWanted || life !== this.#life) return
      if (this.#frozenUntilMs === 0) run()
      else this.#postponed.push(() => heap.after(kind === 'input' ? inputLagMs : 0, attempt))
    }
    heap.after(delayMs, attempt)
    return () => {
      isWanted = false
    }
  }

  async start(): Promise<void> {
    if (this.#isUp) return
    const { history, founders, refute, releases } = this.#world
    this.#isUp = true
    this.machine = new Machine(this.id, history, releases.installedOn(this))
    try {
      const server = await this.#run()
      if (founders.some(({ id }) => id === this.id)) await server.bootstrap({ servers: founders })
      this.server = server
    } catch (error) {
      if (!isFailure(error, 'raft.identity-lost')) refute(`${this.id} cannot start: ${String(error)}`)
      this.#isUp = false
      this.#world.administrator.replace(this)
    }
  }

  async #run(): Promise<RaftServer> {
    const { random, network, witness, faultInjector, scenario } = this.#world
    const life = this.#life
    const clock = this.#clock()
    const server = await startRaft(
      {
        store: this.disk,
        snapshots: this.disk.snapshots,
        transport: network.transportOf(this),
        machine: this.machine,
        clock,
        random,
        log: silentLogger,
        keepFiles: async (reason) => {
          if (!this.#world.oldCopies.isForked) this.#world.refute(`${this.id} gives up its data: ${reason}`)
          this.#hasKeptFiles = true
        },
        onFatal: (error) => life === this.#life && this.#gaveUp(error),
      },
      { id: this.id, multiplier: scenario.multiplier, core: scenario.core, snapshots: scenario.snapshots },
    )
    server.onStatus((status) => {
      witness.saw(status)
      if (status.role === 'leader' && !status.ready) faultInjector.sawLeader(this)
    })
    const levels = this.#world.releases.levelsFor(this, server, clock)
    const look = (): void => {
      const { role, ready } = server.status()
      if (role === 'leader' && ready && this.machine.release > firstLevel) void levels.raise()
      clock.after(lookEveryMs, look)
    }
    look()
    return server
  }

  /** A failing disk and another history are the only valid reasons. The server is then restarted. */
  #gaveUp(error: Error): void {
    if (isFailure(error, 'raft.diverged') && this.#hasKeptFiles) {
      this.#hasKeptFiles = false
      this.losses++
      return this.#world.faultInjector.crash(this, 50)
    }
    if (!this.disk.hasFailed) this.#world.refute(`${this.id} gave up: ${error.stack}`)
    else this.#world.faultInjector.crash(this, 500)
  }

  /** Has no effect on a process that is still opening its log, since it has nothing to lose. */
  crash(): void {
    if (!this.server) return
    this.#life++
    this.#isUp = false
    this.server = undefined
    this.thaw()
    this.#world.network.breakAll(this)
    this.disk = this.disk.crash()
  }

  /** The data of this server is lost for good. Another server with an empty disk replaces it. */
  succeed(): void {
    this.#world.network.forget(this)
    this.#life++
    this.#successors++
    this.id = `${this.place}${this.#successors}`
    this.disk = new Disk(this, this.#world)
  }

  /** Pauses the process, as in a long garbage collection or after SIGSTOP. */
  freeze(durationMs: number): void {
    const { heap } = this.#world
    this.#frozenUntilMs = Math.max(this.#frozenUntilMs, heap.nowMs + durationMs)
    heap.after(durationMs, () => {
      if (heap.nowMs >= this.#frozenUntilMs) this.thaw()
    })
  }

  thaw(): void {
    const postponed = this.#postponed
    this.#frozenUntilMs = 0
    this.#postponed = []
    for (const plan of postponed) plan()
  }

  /** The clock of this process. When the process ends, everything scheduled with it is dropped. */
  #clock(): Clock {
    const { heap } = this.#world
    const rate = this.#clockRate
    const life = this.#life
    const after = (delayMs: number, run: () => void) =>
      life === this.#life ? this.later(delayMs / rate, run) : () => {}
    return { nowMs: () => heap.nowMs * rate, after, soon: (run) => void after(0.01, run) }
  }
}
