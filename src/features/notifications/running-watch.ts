/** One watch on the leader: selects its failures, queues the messages that are due, and has them delivered. */
import { seesNode, seesService } from '../../api/reading/visibility.ts'
import { runSteps, type Steps } from '../../base/steps.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { Timeline } from '../history/records.ts'
import { historyTimelines } from '../history/tables.ts'
import { endingOf, failuresOf, filterRow, withShortOutput } from './failures.ts'
import { Planner, type Draft } from './planner.ts'
import type { Failure } from './records.ts'
import { Sender, type SenderParts } from './sender.ts'
import { compileFilter, type HealthWatch } from './settings.ts'
import { isSilenced } from './silences/table.ts'

export interface WatchParts extends SenderParts {
  /** Undefined selects the agent's default token. Resolves with undefined if access control is disabled. */
  authorizerOf(token: string | undefined): Promise<Authorizer | undefined>
}

/** For each watch. */
export const limits = { announced: 20_000, queuedMessages: 200, queuedChanges: 20_000 }

export class RunningWatch {
  readonly watch: HealthWatch
  readonly sender: Sender
  /** Why the watch does not announce everything that it should. */
  obstacle: string | undefined
  readonly #parts: WatchParts
  readonly #matches: ((row: object) => boolean) | undefined
  readonly #planner = new Planner()
  #isStopped = false

  constructor(watch: HealthWatch, parts: WatchParts) {
    this.watch = watch
    this.#parts = parts
    this.#matches = watch.filter === undefined ? undefined : compileFilter(watch.filter)
    this.sender = new Sender(watch, parts)
  }

  stop(): void {
    this.#isStopped = true
    this.sender.stop()
  }

  /** Rejects if a write fails. */
  async update(failing: readonly Timeline[]): Promise<void> {
    const rights = await this.#rights()
    // Without rights, everything would seem to have recovered.
    if ('obstacle' in rights) this.obstacle = rights.obstacle
    else this.obstacle = await this.#queue(await runSteps(this.#plan(failing, rights.viewer), 0))
  }

  async #rights(): Promise<{ readonly viewer: Authorizer | undefined } | { readonly obstacle: string }> {
    const remedy = 'give it a token with node:read and service:read'
    try {
      const viewer = await this.#parts.authorizerOf(this.watch.token)
      if (!viewer || viewer.allowsAllBelow('node', 'read', '')) return { viewer }
      const nodes = this.#parts.registry.state.store(historyTimelines).current().nodes()
      return nodes.some(({ node }) => seesNode(viewer, node))
        ? { viewer }
        : { obstacle: `its token may read no node; ${remedy}` }
    } catch (error) {
      return { obstacle: `its token is not valid (${(error as Error).message}); ${remedy}` }
    }
  }

  *#plan(timelines: readonly Timeline[], viewer: Authorizer | undefined): Steps<readonly Draft[]> {
    const { registry, ledger } = this.#parts
    const { state } = registry
    const nowMs = registry.nowMs()
    const isVisible = ({ node, serviceName }: Timeline | Failure): boolean =>
      !viewer || (seesNode(viewer, node) && seesService(viewer, serviceName))
    const failing: Failure[] = []
    for (const timeline of timelines) {
      for (const failure of isVisible(timeline) ? failuresOf(state, timeline) : [])
        if (this.#matches?.(filterRow(state, failure)) ?? true) failing.push(withShortOutput(failure))
      yield
    }
    return yield* this.#planner.plan(
      {
        nowMs,
        failing,
        isSilenced: ({ node, serviceName: service }) =>
          isSilenced(state, { node, service: '' }, nowMs) || isSilenced(state, { node: '', service }, nowMs),
        announced: ledger.announced.where('watch', this.watch.name),
        endingOf: (failure) =>
          isVisible(failure) ? endingOf(state, failure) : { reason: 'excluded', since: 0 },
      },
      this.watch,
    )
  }

  /** Resolves with the limit that holds messages back, if any. Later passes find their changes again. */
  async #queue(drafts: readonly Draft[]): Promise<string | undefined> {
    const { registry, ledger } = this.#parts
    const watch = this.watch.name
    let obstacle: string | undefined
    for (const { event, changes } of drafts) {
      if (this.#isStopped || !ledger.isCurrent()) break
      if (this.#isQueueFull()) break
      const added = event === 'failure' ? changes.filter(({ previous }) => previous === '').length : 0
      if (added > 0 && ledger.announced.where('watch', watch).length + added > limits.announced) {
        obstacle = `it can announce ${limits.announced} failures at a time; narrow its filter`
        continue
      }
      const sequence = (ledger.queue.where('watch', watch).at(-1)?.sequence ?? 0) + 1
      const time = Math.floor(registry.nowMs() / 1_000)
      await registry.write({
        type: 'queue-notification',
        message: { watch, sequence, id: registry.newId(), event, time, changes },
      })
    }
    return this.#isQueueFull()
      ? 'its queue is full; it catches up when the receiver accepts messages'
      : obstacle
  }

  #isQueueFull(): boolean {
    const queue = this.#parts.ledger.queue.where('watch', this.watch.name)
    const changes = queue.reduce((sum, message) => sum + message.changes.length, 0)
    return queue.length >= limits.queuedMessages || changes >= limits.queuedChanges
  }
}
