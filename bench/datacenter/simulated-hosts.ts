/** Hosts as real servers experience them: their gossip comes from this process, and their requests from another. */
import { fork, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { silentLogger as log } from '../../src/base/logger.ts'
import { Secret } from '../../src/base/secret.ts'
import { Envelope } from '../../src/gossip/driver/envelope.ts'
import { openKeyring } from '../../src/gossip/index.ts'
import type { Tags } from '../../src/gossip/wire/serf-messages.ts'
import { eventually } from '../../test/support/eventually.ts'
import type { Identity } from '../identity.ts'
import type { ClientSetup, Order, Report } from './orders.ts'
import { SimulatedPool } from './simulated-pool.ts'

interface Parts {
  readonly setup: ClientSetup
  readonly identities: readonly Identity[]
  /** The IP addresses of all real agents. */
  readonly reals: readonly string[]
  /** Those of a real client agent of Consul. Our agents choose their own. */
  readonly consulTags?: Tags
  /** For the process that simulates the clients. */
  readonly nodeOptions?: readonly string[]
}

export class SimulatedHosts {
  readonly pool: SimulatedPool
  readonly simulator: ChildProcess
  /** The hosts that sent their inventory while the leader was waiting for it. */
  readonly confirmed = new Set<number>()
  readonly #parts: Parts
  readonly #running = new Set<number>()

  private constructor(parts: Parts, pool: SimulatedPool, simulator: ChildProcess) {
    this.#parts = parts
    this.pool = pool
    this.simulator = simulator
    const tellMembers = (): void => this.#order({ kind: 'real-members', members: pool.realMembers() })
    tellMembers()
    pool.changes.add(tellMembers)
    pool.syncRequests.add((number, { name, payload }) =>
      this.#order({ kind: 'query', number, name, payload: payload.toString('base64') }),
    )
    pool.userEvents.add(({ name, lTime, cc: coalesce, payload }) =>
      this.#order({ kind: 'event', event: { name, lTime, coalesce }, payload: payload.toString('base64') }),
    )
    simulator.on('message', (report: Report) => this.#take(report))
  }

  static async open(parts: Parts): Promise<SimulatedHosts> {
    const { setup, identities, reals, nodeOptions = [] } = parts
    const strict = { verifyIncoming: true, verifyOutgoing: true }
    const key = setup.security && new Secret(setup.security.key)
    const ring = await openKeyring({ key, keyringFile: undefined, ...strict }, log)
    const pool = new SimulatedPool(identities, new Envelope({ label: '', ring, ...strict }))
    for (const host of reals) await eventually(`${host} gossips`, () => pool.pushPull(host))
    const lightParts = `--import=${join(import.meta.dirname, 'light-parts.ts')}`
    const simulator = fork(join(import.meta.dirname, 'clients.ts'), [JSON.stringify(setup)], {
      execArgv: [
        '--max-semi-space-size=64',
        '--disable-warning=ExperimentalWarning',
        lightParts,
        ...nodeOptions,
      ],
    })
    // Without its hosts, the servers would look cheap.
    simulator.on('exit', (code, signal) => {
      if (!simulator.killed) throw new Error(`the simulator has ended with ${signal ?? `code ${code}`}`)
    })
    await once(simulator, 'message')
    return new SimulatedHosts(parts, pool, simulator)
  }

  /** For a new host, and for one that returns. */
  start(number: number): void {
    const { identities, consulTags, setup } = this.#parts
    const identity = identities[number] as Identity
    this.#running.add(number)
    this.#order({ kind: 'start', number, identity })
    if (!setup.isConsul) return
    this.pool.announce(number, { ...consulTags, id: identity.id })
    for (const host of setup.servers) void this.pool.join(number, host)
  }

  fail(number: number): void {
    this.#running.delete(number)
    this.pool.fail(number)
    this.#order({ kind: 'stop', number })
  }

  close(): void {
    this.simulator.kill('SIGKILL')
    this.pool.close()
  }

  #take(report: Report): void {
    if (report.kind === 'ready' || !this.#running.has(report.number)) return
    if (report.kind === 'confirmed') this.confirmed[report.isConfirmed ? 'add' : 'delete'](report.number)
    else if (report.kind === 'tags') this.pool.announce(report.number, report.tags)
    else {
      const { id, number, host, knowsPool } = report
      const joined = knowsPool ? this.pool.rejoin(number, host) : this.pool.join(number, host)
      void joined.then((isAnswered) => this.#order({ kind: 'joined', id, isAnswered }))
    }
  }

  #order(order: Order): void {
    if (!this.simulator.killed) this.simulator.send(order)
  }
}
