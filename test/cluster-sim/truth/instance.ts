/** One instance of a service: what its program does, and what the catalog may therefore say of it. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { propagationMs, type Health } from './disruptions.ts'
import { Fact } from './fact.ts'

export const services = ['web', 'db'] as const
export type Service = (typeof services)[number]

export const checkKinds = ['ttl', 'http', 'http-by-name'] as const
export const [ttlMs, intervalMs, removalMs] = [10_000, 5_000, 60_000]

/** Gossip finds a silent agent within that time, also one that has announced a restart. */
const failureDetectionMs = 45_000

export interface Definition {
  readonly service: Service
  readonly id: string
  readonly host: Host
  /** No two instances of a run have the same, so it identifies them in every answer. */
  readonly address: string
  readonly check: (typeof checkKinds)[number]
  /** It has `DeregisterCriticalServiceAfter`. */
  readonly isRemovable: boolean
}

export interface Reality {
  readonly program: 'healthy' | 'failing' | 'dead'
  readonly isRegistered: boolean
  readonly isInMaintenance: boolean
}

export class Instance {
  readonly definition: Definition
  readonly fact: Fact<Health>
  /** The catalog has certainly had it as healthy. */
  hasPassed = false
  /** Its agent may have removed it for failing, so its program must register again. */
  mayBeRemoved = false
  /** A removal from the catalog has an unknown outcome. A paused server may still carry it out when it resumes. */
  hasRemovalInDoubt = false
  /** A successor has its ID, and sends heartbeats before the agent has accepted the new registration. */
  isReplaced = false
  /** Requests to its agent that have not succeeded yet. */
  requests = 0
  /** What its agent or the catalog may still believe. */
  readonly #beliefs = new Set<Health>(['absent'])
  readonly #run: Run
  #reality: Reality = { program: 'dead', isRegistered: false, isInMaintenance: false }
  #changedMs = 0
  #mayFailSinceMs = Infinity

  constructor(run: Run, definition: Definition) {
    this.#run = run
    this.definition = definition
    this.fact = new Fact<Health>(run.world, 'absent')
  }

  get name(): string {
    return `${this.definition.id} (${this.definition.address}) on ${this.definition.host.name}`
  }

  get reality(): Reality {
    return this.#reality
  }

  get beliefs(): Health[] {
    return [...this.#beliefs]
  }

  /** Its agent knows that its check fails, whether or not the catalog does. */
  get failsAtAgent(): boolean {
    const { program, isRegistered, isInMaintenance } = this.#reality
    return isRegistered && !isInMaintenance && program !== 'healthy' && this.#isKnownAtAgent(0)
  }

  /** The servers must have noticed that its agent is silent, in these ways. */
  get silences(): string[] {
    const { disruptions } = this.#run
    const { host } = this.definition
    return disruptions.hasQuorum(host.datacenter, failureDetectionMs)
      ? disruptions.silences(host, failureDetectionMs)
      : []
  }

  change(change: Partial<Reality>): void {
    // Maintenance may have hidden a check that still passes.
    if (this.#reality.isInMaintenance && change.isInMaintenance === false && !this.#isKnownAtAgent(0))
      this.#beliefs.add('healthy')
    this.#reality = { ...this.#reality, ...change }
    this.#changedMs = this.#run.world.nowMs
    this.update()
  }

  /** A registration restarts the time until the removal. */
  noteRegistration(): void {
    this.mayBeRemoved = false
    this.#mayFailSinceMs = Infinity
    this.change({})
  }

  /** The catalog or the agent may have these again, as after a restore. */
  recall(beliefs: readonly Health[]): void {
    for (const belief of beliefs) this.#beliefs.add(belief)
    this.change({})
  }

  update(): void {
    const { silences } = this
    const beliefs = this.#beliefs
    // An agent that has not yet accepted the maintenance gets a passing result, and rightly reports it.
    const mayPassAgain = this.requests > 0 && (this.#reality.program === 'healthy' || this.isReplaced)
    if (this.#isKnownInCatalog()) beliefs.clear()
    // Once its node has failed, only a new result can make it healthy again.
    else if (silences.includes('dead') && !mayPassAgain && beliefs.delete('healthy')) beliefs.add('failing')
    beliefs.add(this.#health)
    if (beliefs.has('healthy') || beliefs.has('failing'))
      for (const belief of this.#run.disruptions.mayShow(this.definition.host)) beliefs.add(belief)
    if (beliefs.has('healthy') && this.#mayLoseHeartbeats) beliefs.add('failing')
    this.#allowRemoval()
    // A new check is critical until its first result.
    if (beliefs.has('absent') && beliefs.has('healthy')) beliefs.add('failing')
    const visible = this.beliefs.map((belief) =>
      belief === 'healthy' && silences.length > 0 ? 'failing' : belief,
    )
    this.fact.assume([...new Set(visible)])
    this.hasPassed ||= visible.every((belief) => belief === 'healthy')
  }

  get #health(): Health {
    const { program, isRegistered, isInMaintenance } = this.#reality
    if (!isRegistered) return 'absent'
    return program === 'healthy' && !isInMaintenance ? 'healthy' : 'failing'
  }

  /** An agent that starts without servers cannot resolve the token of the heartbeats, so it rejects them. */
  get #mayLoseHeartbeats(): boolean {
    const { world, settings, disruptions } = this.#run
    const { check, host } = this.definition
    const uptimeMs = world.nowMs - host.runningSinceMs
    if (check !== 'ttl' || !settings.hasAccessControl || uptimeMs < 0 || uptimeMs > ttlMs) return false
    return !disruptions.hasQuorum(host.datacenter, 0)
  }

  #allowRemoval(): void {
    const { nowMs } = this.#run.world
    this.#mayFailSinceMs = this.#beliefs.has('failing') ? Math.min(this.#mayFailSinceMs, nowMs) : Infinity
    // Two ticks early, since this is only called once a second.
    this.mayBeRemoved ||= this.definition.isRemovable && nowMs > this.#mayFailSinceMs + removalMs - 2_000
    this.hasRemovalInDoubt &&= !this.#run.disruptions.isEverythingCalm(0)
    if (this.mayBeRemoved || this.hasRemovalInDoubt) this.#beliefs.add('absent')
  }

  get #detectionMs(): number {
    return this.definition.check === 'ttl' ? ttlMs : intervalMs
  }

  #isKnownAtAgent(extraMs: number): boolean {
    const forMs = this.#detectionMs + 1_000 + extraMs
    const isSteady = this.requests === 0 && this.#run.world.nowMs >= this.#changedMs + forMs
    return isSteady && this.#run.disruptions.isCalm(this.definition.host, forMs)
  }

  #isKnownInCatalog(): boolean {
    const forMs = this.#detectionMs + propagationMs
    return (
      this.#isKnownAtAgent(propagationMs) && this.#run.disruptions.isConnected(this.definition.host, forMs)
    )
  }
}
