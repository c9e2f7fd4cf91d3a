/** The checks of this agent: their definitions, timers and results, and what is published of them. */
import { Listeners } from '../../../base/listeners.ts'
import { retentionMsMax } from '../../../domain/protection-options.ts'
import { withTimeout } from '../../../base/timeout.ts'
import type { ChecksConfig } from '../../../config/checks.ts'
import type { NodeStanding } from '../../../ports/agent-sync.ts'
import type { RunResult, UpdateOutcome } from '../../../ports/local-services.ts'
import type { CheckData, CheckStatus } from '../../../state/records.ts'
import type { CheckState, StateJournal } from '../files/state-journal.ts'
import type { RegistrationTokens } from '../registration-tokens.ts'
import type { ServiceTable } from '../service-table.ts'
import type { LocalAgentParts } from '../settings.ts'
import { Aliases } from './alias.ts'
import { cutOutput, expiredOutput } from './check-output.ts'
import { mayRun, outputLimit, probeFor } from './check-terms.ts'
import { ChecksByService } from './checks-by-service.ts'
import { type HeldCheck, hasSameAction } from './held-check.ts'
import { LiveCheck } from './live-check.ts'
import { aliasesOf, masked, needsConfirmation, type LocalAlias } from './masks.ts'
import { SharedIds } from './own-check-ids.ts'
import { SavedStates } from './saved-states.ts'

interface CheckTableParts extends Omit<LocalAgentParts, 'tokens'> {
  readonly nodeName: string
  readonly services: ServiceTable
  readonly tokens: RegistrationTokens
  readonly journal: StateJournal | undefined
  /** The IDs of the checks that configuration files define. */
  readonly defined: ReadonlySet<string>
}

/** How long a sync waits for the probes of unconfirmed checks. */
const confirmMsMax = 1_000
/** The others wait for their schedule, because thousands of concurrent probes would make each other fail. */
const confirmationsMax = 256

export class CheckTable {
  settings: ChecksConfig
  /** Notified when there is something to publish. */
  readonly changes = new Listeners()
  /** Notified when a check has been critical for longer than its registration allows. */
  readonly overdue = new Listeners<[check: CheckData, isTtlExpired: boolean]>()
  readonly #parts: CheckTableParts
  readonly #live = new Map<string, LiveCheck>()
  readonly #results = new Map<string, CheckData>()
  readonly #shown = new Map<string, CheckData>()
  readonly #shared = new SharedIds()
  readonly #byService = new ChecksByService()
  readonly #localAliases = new Map<string, LocalAlias>()
  /** The service ID of each check that is masked until it has a result. */
  readonly #masked = new Map<string, string>()
  #maskedAliases: ReadonlySet<string> = new Set()
  readonly #aliases: Aliases
  readonly #states: SavedStates
  /** The wait for the probes that ran last. */
  #confirming: Promise<unknown> | undefined
  #isStarted = false

  constructor(parts: CheckTableParts, settings: ChecksConfig) {
    const { services, tokens, journal } = parts
    this.#parts = parts
    this.settings = settings
    this.#states = new SavedStates(journal, parts)
    const local = {
      services: () => services.shown,
      checks: () => this.#results,
      affecting: (id: string) => this.affecting(id),
      tokens,
    }
    this.#aliases = new Aliases({ ...parts, local })
    services.watch(() => this.#aliases.changed())
  }

  /** As the catalog and the agent's API show them. */
  get shown(): ReadonlyMap<string, CheckData> {
    return this.#shown
  }

  /** Without masks. */
  get results(): ReadonlyMap<string, CheckData> {
    return this.#results
  }

  /** The definition with its current result. */
  held(id: string): HeldCheck | undefined {
    const [live, data] = [this.#live.get(id), this.#results.get(id)]
    return live && data && { ...live.held, data }
  }

  hasResult(id: string): boolean {
    return this.#live.get(id)?.hasResult ?? false
  }

  /** Whether the check is shown as critical only for want of a result. */
  isPresumed(id: string): boolean {
    const live = this.#live.get(id)
    if (!live) return false
    return this.#results.get(id)?.status !== 'critical' || (live.lacksResult && !live.hasResult)
  }

  idsOf(serviceId: string): string[] {
    return this.#byService.idsOf(serviceId)
  }

  /** The checks of the service and of the node, without masks. */
  affecting(serviceId: string): CheckData[] {
    return this.#byService.idsOf('', serviceId).map((id) => this.#results.get(id) as CheckData)
  }

  /** The checks that were registered with this ID. */
  sharersOf(id: string): readonly CheckData[] {
    return [...this.#shared.of(id)].flatMap((each) => this.#shown.get(each) ?? [])
  }

  /** Takes the checks from before the agent started. */
  load(checks: readonly HeldCheck[], states: readonly CheckState[]): void {
    const stateById = new Map(states.map((state) => [state.id, state]))
    for (const held of checks) {
      const { id, serviceId } = held.data
      const state = stateById.get(id)
      this.#insert(held, this.#states.restore(held, state, this.settings.discardOutput)).resume(state?.status)
      if (state && this.#states.isUnconfirmed(held, state, this.#parts.services.shown.get(serviceId)))
        this.#mask(held)
    }
    this.#maskAliases()
    for (const each of states)
      if (!this.#live.has(each.id) || !this.#states.isOfThisBoot(each)) this.saveState(each.id)
  }

  start(): void {
    this.#isStarted = true
    for (const id of this.#live.keys()) this.#start(id)
    this.#states.ttlLeftMs.clear()
    this.#probeMasked()
  }

  stop(): void {
    this.#isStarted = false
    for (const check of this.#live.values()) check.stop()
  }

  prepareRestart(restartMs: number): void {
    this.#states.restartMs = restartMs
    for (const id of this.#live.keys()) this.saveState(id)
  }

  /** An existing check keeps its status, and its timers if its action is the same. Only an application's registration is a sign of life. */
  set(held: HeldCheck, { isSignOfLife }: { readonly isSignOfLife: boolean }): void {
    const { id, serviceId } = held.data
    const [before, running] = [this.#results.get(id), this.#live.get(id)]
    const data = before ? { ...held.data, status: before.status, output: before.output } : held.data
    const kept = running && hasSameAction(running.held, held) ? running : undefined
    const live = this.#insert(held, data, kept)
    if (!kept) {
      if (running && !running.hasResult) live.resume(data.status)
      this.#parts.services.completer?.checksChanged(serviceId)
      this.#start(id)
    }
    if (isSignOfLife && running) live.restartTimers()
    if (this.#unmask(id) || this.#masked.size > 0) this.#maskAliases()
    this.#changed()
  }

  /** Takes the checks of a restored instance, whose results are old. */
  restore(checks: readonly HeldCheck[]): void {
    for (const held of checks) {
      this.#insert(held, held.data).resume(held.data.status)
      // Even a long TTL may have been about to end at the removal, and its deadline is not saved.
      this.#mask(held)
      this.#parts.services.completer?.checksChanged(held.data.serviceId)
      this.#start(held.data.id)
    }
    this.#probeMasked()
    this.#maskAliases()
    this.#changed()
  }

  delete(id: string): void {
    const check = this.#results.get(id)
    if (!check) return
    this.#shared.remove(check)
    this.#byService.delete(check)
    this.#live.get(id)?.stop()
    for (const each of [this.#live, this.#results, this.#shown, this.#localAliases]) each.delete(id)
    if (this.#masked.delete(id) || this.#maskedAliases.has(id)) this.#maskAliases()
    this.#parts.services.completer?.checksChanged(check.serviceId)
    this.#changed()
  }

  /** A heartbeat. */
  report(id: string, status: CheckStatus, output: string): UpdateOutcome {
    const live = this.#live.get(id)
    if (!live) return 'unknown'
    if (live.held.action?.kind !== 'ttl') return 'not-ttl'
    live.noteReport()
    const isNews = this.#note(id, {
      status,
      output: cutOutput(output, outputLimit(this.settings, live.held)),
    })
    this.saveState(id)
    return isNews ? 'updated' : 'renewed'
  }

  async runNow(id: string): Promise<RunResult | undefined> {
    const result = this.#isStarted ? await this.#live.get(id)?.runNow() : undefined
    return result && { status: result.status, output: this.settings.discardOutput ? '' : result.output }
  }

  /** The catalog has this result from an earlier process. */
  inherit(check: CheckData): void {
    if (this.#states.mayInherit) this.#live.get(check.id)?.inherit(check)
  }

  /**
   * Masks the checks without a result from this process, unless their instances are serving anyway. Resolves when their probes have had a
   * moment to pass, so that a healthy instance returns together with its node.
   */
  async confirm(standing: NodeStanding): Promise<void> {
    // The initial status that a file gives to a new check is no old result. Nothing can hasten a heartbeat, so masking TTL checks
    // after a leave would turn a rolling restart into an outage.
    const isDoubted = ({ lacksResult, held }: LiveCheck): boolean =>
      standing === 'failed' || (!lacksResult && held.action?.kind !== 'ttl')
    const isDue = (live: LiveCheck): boolean =>
      !live.hasResult && needsConfirmation(live.held) && isDoubted(live)
    const due = standing === 'serving' ? [] : [...this.#live.values()].filter(isDue)
    for (const { held } of due) {
      this.#mask(held)
      this.saveState(held.data.id)
    }
    if (due.length > 0) {
      this.#probeMasked()
      this.#maskAliases()
      this.changes.notify()
    }
    await this.#confirming
  }

  saveState(id: string): void {
    this.#states.save(id, this.#results.get(id), this.#live.get(id), this.#masked.has(id))
  }

  #insert(held: HeldCheck, data: CheckData, kept?: LiveCheck): LiveCheck {
    const { id, serviceId } = data
    const [before, live] = [this.#results.get(id), kept ?? this.#liveCheck(held)]
    if (before) this.#shared.remove(before)
    if (!kept) this.#live.get(id)?.stop()
    this.#shared.add(data)
    this.#byService.set(data, before)
    this.#live.set(id, live)
    this.#results.set(id, data)
    if (held.action?.kind === 'alias' && this.#aliases.isLocal(held.action))
      this.#localAliases.set(id, { id, serviceId, target: held.action.service })
    else this.#localAliases.delete(id)
    this.#show(id)
    return live
  }

  #start(id: string): void {
    const status = this.#results.get(id)?.status
    if (this.#isStarted && status) this.#live.get(id)?.start(status, this.#states.ttlLeftMs.get(id))
  }

  #liveCheck(held: HeldCheck): LiveCheck {
    const { clock, random, services, defined, ownTls } = this.#parts
    const { action, data } = held
    const { id } = data
    const current = (): CheckData => this.#results.get(id) ?? data
    const onResult = (result: RunResult): void => {
      if (this.#note(id, result)) this.saveState(id)
    }
    const live: LiveCheck = new LiveCheck(
      {
        clock,
        random,
        probe: probeFor(this.settings, held, {
          isAllowed: () => mayRun(this.settings, held, defined.has(id)),
          redirected: () => services.completer?.redirect(id)?.action,
          ownTls,
        }),
        ...(action?.kind === 'alias' && { watch: (report) => this.#aliases.follow(id, action, report) }),
        onResult,
        onExpired: () => this.#note(id, { status: 'critical', output: expiredOutput(current().output) }),
        onGivenUp: () => this.overdue.notify(current(), (live.ttlLeftMs() ?? Infinity) <= 0),
        criticalMsMin: () => retentionMsMax(services.shown.get(data.serviceId)),
      },
      held,
    )
    return live
  }

  /** True if there is something to publish now: a new status, the first output, or the end of a mask. Later output can wait. */
  #note(id: string, { status, output: said }: RunResult): boolean {
    const before = this.#results.get(id)
    const output = this.settings.discardOutput ? '' : said
    const wasMasked = this.#unmask(id)
    if (wasMasked) this.#maskAliases()
    if (!before || (before.status === status && before.output === output && !wasMasked)) return false
    this.#results.set(id, { ...before, status, output })
    this.#show(id)
    if (before.status !== status) {
      this.#parts.log.info('check status changed', { check: id, from: before.status, to: status })
      this.#live.get(id)?.follow(status)
    } else if (!wasMasked && before.output !== '' && this.settings.outputsEveryMs > 0) {
      this.#aliases.changed()
      return false
    }
    this.#changed()
    return true
  }

  /** A local alias has the mask of what it follows. */
  #mask({ data: { id, serviceId }, action }: HeldCheck): void {
    if (!action || this.#localAliases.has(id)) return
    this.#masked.set(id, serviceId)
    this.#show(id)
  }

  /** Returns true if a result has just lifted the check's mask. */
  #unmask(id: string): boolean {
    if (!this.hasResult(id) || !this.#masked.delete(id)) return false
    this.#show(id)
    return true
  }

  #maskAliases(): void {
    const before = this.#maskedAliases
    this.#maskedAliases = aliasesOf(this.#masked.values(), this.#localAliases.values())
    for (const id of before.symmetricDifference(this.#maskedAliases)) this.#show(id)
  }

  #probeMasked(): void {
    if (!this.#isStarted) return
    const runs = this.#masked
      .keys()
      .map((id) => this.#live.get(id)?.confirm())
      .filter((run) => run !== undefined)
      .take(confirmationsMax)
      .toArray()
    if (runs.length > 0) this.#confirming = withTimeout(this.#parts.clock, confirmMsMax, Promise.all(runs))
  }

  #show(id: string): void {
    const [result, live] = [this.#results.get(id), this.#live.get(id)]
    if (!result || !live) return
    this.#shown.set(
      id,
      this.#masked.has(id) || this.#maskedAliases.has(id) ? masked(result, live.held) : result,
    )
  }

  /** Aliases come first, so that the sync of the next turn sees their results. */
  #changed(): void {
    this.#aliases.changed()
    this.changes.notify()
  }
}
