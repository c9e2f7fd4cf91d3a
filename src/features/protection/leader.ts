/** Runs on the leader: commits policies, and the start and the end of each protection. */
import type { Cancellation } from '../../base/cancellation.ts'
import { formatDurationMs } from '../../base/duration.ts'
import type { Fields } from '../../base/logger.ts'
import type { Meter } from '../../domain/metrics.ts'
import type { Tools } from '../../ports/tools.ts'
import { postponedMs } from '../../server/leader/lifetimes.ts'
import type { LeaderTask } from '../../server/leader/task-loop.ts'
import type { Topic } from '../../state/index.ts'
import { nodesWithServicesTopic } from '../../state/topics.ts'
import { PolicySync, type LeaderRegistry } from './policy-sync.ts'
import { keepsWarnings, isProtecting, protections, type Protection } from './records.ts'
import { Schedule, type DueStep } from './schedule.ts'

/** The pause after each pass, which limits the number of passes on a busy catalog. */
const pauseMs = 100
const concurrentWritesMax = 64

type LeaderTools = Pick<Tools, 'clock' | 'log' | 'metrics'>

export class ProtectionLeader implements LeaderTask {
  readonly purpose = 'update protections'
  readonly pauseMs = pauseMs
  readonly topics: readonly Topic[]
  readonly policies: PolicySync
  readonly #registry: LeaderRegistry
  readonly #tools: LeaderTools
  readonly #started: Meter
  readonly #expired: Meter
  readonly #schedule = new Schedule()
  /** The services whose protection start has been logged, and those whose warnings have been logged. */
  readonly #active = new Set<string>()
  #warning = new Set<string>()

  constructor(registry: LeaderRegistry, tools: LeaderTools) {
    this.#registry = registry
    this.#tools = tools
    this.#started = tools.metrics.meter('protection.started')
    this.#expired = tools.metrics.meter('protection.expired')
    this.policies = new PolicySync(registry, tools.log)
    this.topics = [nodesWithServicesTopic, ...registry.state.table(protections).all().topics]
  }

  async run(leading: Cancellation): Promise<number> {
    const { clock } = this.#tools
    const services = await this.policies.findPending()
    this.#logChanges()
    const isWallTrusted = this.#registry.isClockTrusted()
    const now = { monotonicMs: clock.nowMs(), wallMs: this.#registry.nowMs(), isWallTrusted }
    await this.#forEach(this.#schedule.due(this.#registry.state, now), (due) => this.#commit(due), leading)
    await this.#forEach(services, (service) => this.policies.update(service), leading)
    return Math.min(this.#schedule.next - clock.nowMs(), isWallTrusted ? Infinity : postponedMs)
  }

  /** Protections can end, and warning instances can become protected, without any action by the leader. */
  #logChanges(): void {
    const rows = this.#registry.state.table(protections).rows()
    const { log } = this.#tools
    for (const service of this.#active) {
      const protection = rows.get(service)
      if (protection?.phase === 'active') continue
      this.#active.delete(service)
      if (protection && protection.phase !== 'paused')
        log.info('protection ended, because enough instances pass', factsOf(protection))
    }
    const degraded = rows.where('health', 'troubled')
    for (const { service, phase } of degraded) if (phase === 'active') this.#active.add(service)
    const warning = degraded.filter((each) => keepsWarnings(each) && !isProtecting(each))
    for (const each of warning.filter(({ service }) => !this.#warning.has(service)))
      log.warn('too few instances pass: those that began to warn stay in ?passing', factsOf(each))
    this.#warning = new Set(warning.map(({ service }) => service))
  }

  async #forEach<Item>(
    items: readonly Item[],
    write: (item: Item) => Promise<void>,
    leading: Cancellation,
  ): Promise<void> {
    for (let at = 0; at < items.length && !leading.cancelled; at += concurrentWritesMax) {
      // Reading the instances of many services must not delay heartbeats.
      if (at > 0) await new Promise<void>((resolve) => this.#tools.clock.soon(resolve))
      await Promise.all(items.slice(at, at + concurrentWritesMax).map(write))
    }
  }

  async #commit({ protection, command }: DueStep): Promise<void> {
    const { result } = await this.#registry.write(command)
    if (command.type !== 'advance-protection' || !('done' in result && result.done)) return
    const { step } = command
    const { log } = this.#tools
    const facts = factsOf(protection)
    const duration = formatDurationMs(protection.policy.durationMs)
    if (step.kind === 'start') {
      this.#started.add(1)
      this.#active.add(protection.service)
      log.warn('protection started: failed instances stay in DNS and ?passing', { ...facts, limit: duration })
    } else if (step.kind === 'expire') {
      this.#expired.add(1)
      log.warn('protection expired: failed instances leave DNS and ?passing', { ...facts, pause: duration })
    }
  }
}

function factsOf({ service, passing: up, failed, tally, policy }: Protection): Fields {
  const warning = tally?.warning ?? 0
  return { service, passing: up - warning, warning, failed, threshold: policy.threshold }
}
