/** One watch on the leader: selects its failures, queues the messages that are due, and hands them to the sender. */
import { denied } from '../../access/authorizers.ts'
import { runSteps, type Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { ReportedConditions } from '../../ports/conditions.ts'
import { statesOf, type OtherNamespaces } from '../../ports/namespaces.ts'
import type { StateReader } from '../../state/index.ts'
import { Capacity, limits } from './capacity.ts'
import { concernsPeers, conditionRows, seesPeers } from './conditions.ts'
import { Coverage, isSilencedIn, refreshedIn, type Sight, type Unhealthy } from './coverage.ts'
import { compileFilter, type WatchFilter } from './filter.ts'
import { formats, isStateful } from './formats.ts'
import { splitByBacklog } from './overtaking.ts'
import { inPortions, Planner, type Draft } from './planner.ts'
import { changeOf, failureKey, noticeOf, outageKey, type Failure, type Message } from './records.ts'
import { Sender, type SenderParts } from './sender.ts'
import type { HealthWatch } from './settings.ts'
import { blindSpots, seesAnyNode } from './visibility.ts'
import { unheld, withAlerts } from './alerts.ts'
import { EndedOutages } from './ended-outages.ts'
import { migrationOf } from './ledger.ts'
import { withRelapses } from './relapses.ts'
import { alertOf } from './subject-alerts.ts'

export interface WatchParts extends SenderParts {
  readonly namespaces: OtherNamespaces
  /** Undefined selects the agent's default token. Resolves with undefined if ACLs are disabled. */
  authorizerOf(token: string | undefined): Promise<Authorizer | undefined>
}

const visibilityMs = 5_000
/** A condition's report outlasts its cause by less than this. */
const reportLagMs = 60_000
/** A token may not be available immediately after a start or a restore. */
const blockedMs = { first: 60_000, repeat: 3_600_000 }

export class RunningWatch {
  readonly watch: HealthWatch
  readonly sender: Sender
  /** Why the watch does not announce everything that it should. */
  blocker: string | undefined
  readonly #parts: WatchParts
  readonly #filter: WatchFilter
  readonly #coverage: Coverage
  readonly #planner: Planner
  readonly #endedOutages: EndedOutages
  readonly #startedMs: number
  #visibility = { warnings: [] as readonly string[], untilMs: 0 }
  #viewer: Authorizer | undefined = denied
  #notifyBlockedAtMs: number | undefined
  #failedAtMs = -Infinity
  #isStopped = false

  constructor(watch: HealthWatch, parts: WatchParts, restoredMs: number) {
    this.#planner = new Planner(restoredMs)
    this.#endedOutages = new EndedOutages(watch.recoveryForMs, restoredMs)
    this.watch = watch
    this.#parts = parts
    this.#startedMs = parts.clock.nowMs()
    this.#filter = compileFilter(watch.filter)
    this.#coverage = new Coverage(watch.namespace, this.#filter)
    this.sender = new Sender(watch, parts, () => this.#reminders())
  }

  /** Why the watch may miss failures. */
  get warnings(): readonly string[] {
    return [...this.#filter.mistakes, ...this.#visibility.warnings]
  }

  stop(): void {
    this.#isStopped = true
    this.sender.stop()
  }

  /** Rejects if a write fails. */
  async update(unhealthy: Unhealthy): Promise<void> {
    const rights = await this.#rights()
    // Without permissions, everything would seem to have recovered.
    if ('blocker' in rights) {
      this.#viewer = denied
      this.#visibility = { warnings: [], untilMs: 0 }
      this.blocker = rights.blocker
      return this.#notifyBlocked(rights.blocker)
    }
    this.#notifyBlockedAtMs = this.sender.notice = undefined
    this.#viewer = rights.viewer
    this.#checkVisibility(rights.viewer)
    await this.#reviewOutages()
    this.blocker = await this.#queue(await runSteps(this.#plan(unhealthy), 0))
  }

  get #isActive(): boolean {
    return !this.#isStopped && this.#parts.ledger.isCurrent()
  }

  get #sight(): Sight {
    const { registry, namespaces } = this.#parts
    const root = registry.state
    return { root, states: statesOf(root, namespaces), viewer: this.#viewer, nowMs: registry.nowMs() }
  }

  get #covered(): ReadonlyMap<string, StateReader> {
    const { registry, namespaces } = this.#parts
    return new Map([...statesOf(registry.state, namespaces)].filter(([name]) => this.#coverage.covers(name)))
  }

  async #reviewOutages(): Promise<void> {
    const { registry, ledger } = this.#parts
    const { name, format } = this.watch
    for (const command of migrationOf(ledger.announced.where('watch', name)))
      if (this.#isActive) await registry.write(command)
    const announced = ledger.announced.where('watch', name)
    const outages = ledger.outages.where('watch', name)
    const sight = this.#sight
    const [ended] = inPortions(this.#endedOutages.due({ ...sight, announced, outages }))
    if (!ended || !this.#isActive) return
    const resolves = unheld(ended, [...announced, ...new Set(outages).difference(new Set(ended))])
    const changes = ended.map((row) =>
      changeOf(refreshedIn(sight, { ...row, output: '' }), { reason: 'passing' }),
    )
    const message = { ...this.#messageOf({ event: 'recovery', changes }), alerts: { page: '', resolves } }
    const queue = resolves.length > 0 && isStateful(format) ? [message] : []
    await registry.write({ type: 'edit-notifications', endOutages: ended.map(outageKey), queue })
  }

  /** Otherwise the receiver would take the lack of messages to mean that all is well. */
  #notifyBlocked(blocker: string): void {
    const { clock, registry } = this.#parts
    if (clock.nowMs() < (this.#notifyBlockedAtMs ??= clock.nowMs() + blockedMs.first)) return
    this.#notifyBlockedAtMs = clock.nowMs() + blockedMs.repeat
    const watch = this.watch.name
    const text = `The watch ${watch} announces and resolves nothing: ${blocker}.`
    this.sender.notice = noticeOf('blocked', { watch, id: registry.newId(), nowMs: registry.nowMs(), text })
  }

  #checkVisibility(viewer: Authorizer | undefined): void {
    const { clock } = this.#parts
    if (clock.nowMs() < this.#visibility.untilMs) return
    const warnings = [...blindSpots(this.#covered, viewer, this.watch, this.#filter)]
    for (const name of new Set(this.#filter.namespaces).difference(this.#sight.states))
      warnings.push(
        `its filter names the namespace ${JSON.stringify(name)}, which does not exist; create it, or correct the name`,
      )
    if (this.#conditions?.groups().some(concernsPeers) && !seesPeers(viewer))
      warnings.push('a peering needs action, but it sees none; give it a token with peering:read')
    this.#visibility = { warnings, untilMs: clock.nowMs() + visibilityMs }
  }

  async #rights(): Promise<{ readonly viewer: Authorizer | undefined } | { readonly blocker: string }> {
    const remedy = 'give it a token with node:read and service:read'
    try {
      const viewer = await this.#parts.authorizerOf(this.watch.token)
      const covered = this.#covered
      return !viewer || covered.size === 0 || seesAnyNode(covered, viewer)
        ? { viewer }
        : { blocker: `its token may read no node; ${remedy}` }
    } catch (error) {
      return { blocker: `its token is not valid (${(error as Error).message}); ${remedy}` }
    }
  }

  get #conditions(): ReportedConditions | undefined {
    const { reportedConditions } = this.#parts.registry
    return this.watch.hasConditions ? reportedConditions : undefined
  }

  *#plan(unhealthy: Unhealthy): Steps<readonly Draft[]> {
    const { ledger, clock } = this.#parts
    if (this.sender.error) this.#failedAtMs = clock.nowMs()
    const announced = ledger.announced.where('watch', this.watch.name)
    const context = {
      ...this.#sight,
      announced,
      outages: ledger.outages.where('watch', this.watch.name),
      forMs: this.watch.forMs,
      hasFailedLately: clock.nowMs() < this.#failedAtMs + reportLagMs,
      ranForMs: clock.nowMs() - this.#startedMs,
      conditions: this.#conditions,
    }
    const situation = yield* this.#coverage.situation(context, unhealthy)
    return yield* this.#planner.plan(situation, this.watch)
  }

  /** A receiver that expires alerts would resolve the silenced failures if reminders omitted them. */
  #reminders(): readonly Failure[] {
    const { ledger } = this.#parts
    const sight = this.#sight
    const forgets = formats[this.watch.format].repeatMs > 0
    // A condition's row stays open while the condition moves or spreads to other nodes.
    const conditions = conditionRows(this.#conditions?.groups() ?? [], this.#viewer)
    const current = new Map(conditions.map(({ row }) => [failureKey(row), row]))
    return ledger.announced
      .where('watch', this.watch.name)
      .filter((row) => forgets || !isSilencedIn(sight, row))
      .map((row) => ({ ...(current.get(failureKey(row)) ?? row), since: row.since, alert: alertOf(row) }))
      .map((row) => refreshedIn(sight, row))
  }

  /** Resolves with the limit that holds messages back, if any. Later passes find their changes again. */
  async #queue(drafts: readonly Draft[]): Promise<string | undefined> {
    const { registry, ledger } = this.#parts
    let blocker: string | undefined
    let groupId = ''
    let capacity = this.#capacity()
    const portions = drafts.flatMap(({ event, changes: all }) =>
      inPortions(all).map((changes, at) => ({ event, changes, isFirst: at === 0 })),
    )
    for (const { event, changes, isFirst } of portions) {
      if (!this.#isActive) break
      if (isFirst) groupId = ''
      if (!capacity.mayQueue(changes)) continue
      const added = event === 'recovery' ? [] : changes.filter(({ previous }) => previous === '')
      if (!capacity.mayAnnounce(added)) {
        blocker = `it can announce ${limits.announced} failures at a time; narrow its filter`
        continue
      }
      for (const part of splitByBacklog(changes, ledger.queue.where('watch', this.watch.name))) {
        if (!this.#isActive) break
        const message = withRelapses(this.#messageOf({ event, changes: part }), ledger)
        groupId ||= message.id
        await registry.write({ type: 'queue-notification', ...withAlerts(message, ledger, groupId) })
      }
      capacity = this.#capacity()
    }
    return capacity.isQueueFull
      ? 'its queue is full; it catches up when the receiver accepts messages'
      : blocker
  }

  #messageOf({ event, changes }: Draft): Message {
    const { registry, ledger } = this.#parts
    const watch = this.watch.name
    const sequence = (ledger.queue.where('watch', watch).at(-1)?.sequence ?? 0) + 1
    return {
      watch,
      sequence,
      id: registry.newId(),
      event,
      time: Math.floor(registry.nowMs() / 1_000),
      changes,
    }
  }

  #capacity(): Capacity {
    const { queue, announced } = this.#parts.ledger
    return new Capacity(queue.where('watch', this.watch.name), announced.where('watch', this.watch.name))
  }
}
