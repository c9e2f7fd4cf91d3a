/** One instance of a service: what its program does, and what the catalog may therefore say of it. */
import type { Host } from '../cluster/host.ts'
import type { Run } from '../run.ts'
import { heartbeatMs, ProbeLog, probeSchedules, removalMs, ttlMs, type checkKinds } from './check.ts'
import { propagationMs, quietPropagationMs, type Health } from './disruptions.ts'
import { Fact } from './fact.ts'

export const services = ['web', 'db'] as const
export type Service = (typeof services)[number]

/** Gossip finds a silent agent within that time, also one that has announced a restart. */
const failureDetectionMs = 45_000

/** For a sync that has failed to be repeated. */
const syncRetryMs = 5_000

/** From an agent's knowledge to the catalog, by gossip. */
const announcementMs = 8_000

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
  /** It has a second tag. */
  readonly isCanary?: boolean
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
  /** Undefined for a TTL check. */
  readonly #probes: ProbeLog | undefined
  #reality: Reality = { program: 'dead', isRegistered: false, isInMaintenance: false }
  #changedMs = 0
  #mayFailSinceMs = Infinity

  constructor(run: Run, definition: Definition) {
    this.#run = run
    this.definition = definition
    this.fact = new Fact<Health>(run.world, 'absent')
    this.#probes = definition.check === 'ttl' ? undefined : new ProbeLog(probeSchedules[run.settings.probes])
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

  /** Its agent starts the check as critical. */
  noteReboot(): void {
    this.#probes?.allowCritical(this.#run.world.nowMs)
  }

  noteProbe(): void {
    this.#probes?.add(this.#reality.program === 'healthy', this.#run.world.nowMs)
    this.noteContact()
  }

  /** Its agent has probed it, or accepted its heartbeat, and so has not removed it. */
  noteContact(): void {
    if (this.mayBeRemoved && this.#health === 'healthy' && this.isKnownInCatalog) {
      this.mayBeRemoved = false
      this.#mayFailSinceMs = Infinity
    }
    this.update()
  }

  /** The catalog or the agent may have these again, as after a restore. */
  recall(beliefs: readonly Health[]): void {
    for (const belief of beliefs) this.#beliefs.add(belief)
    this.change({})
  }

  /** Until its agent has corrected that, the catalog may show it as it ever was. */
  noteRewind(): void {
    this.recall(this.fact.since(-Infinity))
  }

  update(): void {
    const beliefs = this.#beliefs
    if (!this.#reality.isRegistered && beliefs.size === 1 && beliefs.has('absent')) return
    const { silences } = this
    this.#followCheck()
    // An agent that has not yet accepted the maintenance gets a passing result, and rightly reports it.
    const mayPassAgain = this.requests > 0 && (this.#reality.program === 'healthy' || this.isReplaced)
    const needsResult = silences.includes('dead')
    if (this.isKnownInCatalog) beliefs.clear()
    // Once its node has failed, only a new result can make it healthy again.
    else if (needsResult && !mayPassAgain && beliefs.delete('healthy')) beliefs.add('failing')
    if (!this.#isTolerated) beliefs.add(this.#health)
    if (beliefs.has('healthy') || beliefs.has('failing'))
      for (const belief of this.#run.disruptions.mayShow(this.definition.host)) beliefs.add(belief)
    if (beliefs.has('healthy') && this.#mayLoseHeartbeats) beliefs.add('failing')
    this.#allowRemoval()
    // A new check is critical until its first result.
    if (beliefs.has('absent') && beliefs.has('healthy')) beliefs.add('failing')
    const isWithheld = silences.length > 0 || this.#isAnnounced
    const visible = this.beliefs.map((belief) => (belief === 'healthy' && isWithheld ? 'failing' : belief))
    this.fact.assume([...new Set(visible)])
    this.hasPassed ||= visible.every((belief) => belief === 'healthy')
  }

  get #health(): Health {
    const { program, isRegistered, isInMaintenance } = this.#reality
    if (!isRegistered) return 'absent'
    return program === 'healthy' && !isInMaintenance ? 'healthy' : 'failing'
  }

  /** Its agent has seen it fail or go, and has had time to tell the leader in some way. */
  get #isAnnounced(): boolean {
    const { world, disruptions } = this.#run
    if (this.#health === 'healthy' || this.requests > 0 || this.isReplaced) return false
    const forMs = this.#detectionMs + announcementMs
    return this.#changedMs <= world.nowMs - forMs && disruptions.isHeard(this.definition.host, forMs)
  }

  #followCheck(): void {
    const { world, disruptions } = this.#run
    const { host } = this.definition
    const isKnown = this.#isKnownAtAgent(0)
    if (!this.#probes) return
    if (isKnown && this.#reality.program === 'healthy') this.#probes.toleratedUntilMs = Infinity
    // A node that has left or was removed returns with critical checks.
    else if (isKnown || disruptions.mayShow(host).includes('absent')) this.#probes.allowCritical(world.nowMs)
  }

  /** Its program fails, but too few probes have seen that. */
  get #isTolerated(): boolean {
    const { world, disruptions } = this.#run
    const { program, isRegistered, isInMaintenance } = this.#reality
    if (program === 'healthy' || !isRegistered || isInMaintenance) return false
    return world.nowMs < (this.#probes?.toleratedUntilMs ?? 0) && disruptions.isCalm(this.definition.host, 0)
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
    const criticalMs = Math.max(this.#mayFailSinceMs, this.#probes?.toleratedUntilMs ?? 0)
    // Two ticks early, since this is only called once a second.
    this.mayBeRemoved ||= this.definition.isRemovable && nowMs > criticalMs + removalMs - 2_000
    this.hasRemovalInDoubt &&= !this.#run.disruptions.isEverythingCalm(0)
    if (this.mayBeRemoved || this.hasRemovalInDoubt) this.#beliefs.add('absent')
  }

  /** The time that its check needs at most to follow the program. A deregistration needs none. */
  get #detectionMs(): number {
    const { program, isRegistered } = this.#reality
    if (!isRegistered) return 0
    return this.#probes?.detectionMs(program === 'healthy') ?? (program === 'dead' ? ttlMs : heartbeatMs)
  }

  /** Whether its agent has known the present state for that long. */
  #isKnownAtAgent(forMs: number): boolean {
    const { world, disruptions } = this.#run
    const knownMs = world.nowMs - forMs - 1_000
    const decision = this.#probes?.decision(this.#reality.program === 'healthy')
    const fromMs = Math.max(
      knownMs - this.#detectionMs,
      decision && decision.atMs <= knownMs ? decision.fromMs : -Infinity,
    )
    const isSteady = this.requests === 0 && this.#changedMs <= fromMs
    return isSteady && disruptions.isCalm(this.definition.host, world.nowMs - fromMs)
  }

  get isKnownInCatalog(): boolean {
    const { disruptions } = this.#run
    if (!disruptions.isConnected(this.definition.host, syncRetryMs + propagationMs)) return false
    return this.#isKnownAtAgent(disruptions.isQuiet(propagationMs) ? quietPropagationMs : propagationMs)
  }
}
