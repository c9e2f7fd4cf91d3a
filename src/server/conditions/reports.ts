/** The leader's copy of the conditions that agents report. It is not replicated: agents repeat their reports. */
import { serverOf } from '../../agent/membership/tags.ts'
import { reportEveryMs } from '../../ports/condition-report.ts'
import type { Clock } from '../../base/clock.ts'
import { conditionTable } from '../../domain/condition-table.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Metrics } from '../../domain/metrics.ts'
import { compareKeys, compareText } from '../../base/order.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { ConditionGroup, ReportedConditions, Reporter } from '../../ports/conditions.ts'
import { processTag } from '../../agent/membership/sync-requests.ts'

type Pool = Pick<GossipPool, 'member'>

interface Report {
  readonly reporter: Reporter
  readonly conditions: readonly Condition[]
  readonly atMs: number
  /** The gossip tag that identifies the agent's process. */
  readonly process: string | undefined
}

/** Two reports in a row may be lost. An agent that has restarted does not withdraw its last one. */
const expiresMs = 3.5 * reportEveryMs
/** A new process needs up to two minutes to find and report a condition. */
const restartMs = 180_000
const reportsMax = 10_000
const refreshMs = 2_000

/** With the ID, a new agent does not inherit the report of one that had its name. */
const keyOf = ({ id, node }: Reporter): string => `${id} ${node}`

export class ConditionReports implements ReportedConditions {
  readonly #clock: Clock
  readonly #metrics: Metrics
  readonly #reports = new Map<string, Report>()
  /** By code: until when a report that was lost, but not withdrawn, may still apply. */
  readonly #unknownUntilMs = new Map<string, number>()
  #pool: Pool | undefined
  #groups: readonly ConditionGroup[] = []
  /** Infinity unless this server leads. */
  #leadsSinceMs = Infinity

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#clock = clock
    this.#metrics = metrics
  }

  /** Call this when this server becomes the leader. */
  start(pool: Pool): Stop {
    this.#pool = pool
    this.#leadsSinceMs = this.#clock.nowMs()
    const refresh = (): void => {
      cancel = this.#clock.after(refreshMs, refresh)
      this.#groups = this.#reports.size === 0 ? [] : this.#pruneAndGroup(pool)
      this.#measure()
    }
    let cancel = this.#clock.after(refreshMs, refresh)
    return () => {
      cancel()
      this.#leadsSinceMs = Infinity
      this.#reports.clear()
      this.#groups = []
    }
  }

  accept(reporter: Reporter, reported: readonly Condition[]): void {
    if (this.#leadsSinceMs === Infinity) throw failure('raft.not-leader')
    const key = keyOf(reporter)
    const member = this.#pool?.member(reporter.node)
    const process = member?.tags[processTag]
    if (this.#reports.get(key)?.process === process) this.#reports.delete(key)
    else this.#lose(key)
    // Only servers know about peerings. Thousands of client agents with lists that long would fill the memory.
    const isServer = member !== undefined && serverOf(member) !== undefined
    const conditions = reported.filter(({ peers }) => isServer || !peers)
    if (conditions.length === 0) return
    if (this.#reports.size >= reportsMax)
      throw failure('link.busy', { reason: `${reportsMax} agents already report conditions` })
    this.#reports.set(key, { reporter, conditions, process, atMs: this.#clock.nowMs() })
  }

  groups(): readonly ConditionGroup[] {
    return this.#groups
  }

  isComplete(code = ''): boolean {
    return (
      this.#clock.nowMs() >= Math.max(this.#leadsSinceMs + expiresMs, this.#unknownUntilMs.get(code) ?? 0)
    )
  }

  #lose(key: string): void {
    const untilMs = this.#clock.nowMs() + restartMs
    for (const { code } of this.#reports.get(key)?.conditions ?? []) {
      this.#unknownUntilMs.set(code, untilMs)
      // The leader derives one from the other.
      if (code === 'catalog-refuses') this.#unknownUntilMs.set('health-outdated', untilMs)
    }
    this.#reports.delete(key)
  }

  #pruneAndGroup(pool: Pool): ConditionGroup[] {
    const rows = [...this.#reports].flatMap(([key, { reporter, conditions, atMs }]) => {
      const member = pool.member(reporter.node)
      const isCurrent = member?.status === 'alive' && (member.tags['id'] ?? '') === reporter.id
      if (isCurrent && this.#clock.nowMs() < atMs + expiresMs)
        return conditions.map((each) => ({
          ...each,
          node: member.name,
          isServer: serverOf(member) !== undefined,
        }))
      this.#lose(key)
      return []
    })
    return [...Map.groupBy(rows, ({ code }) => code)].toSorted(compareKeys).map(([code, nodes]) => ({
      code,
      severity: conditionTable[code].severity,
      nodes: nodes.toSorted((a, b) => compareText(a.node, b.node)),
    }))
  }

  #measure(): void {
    for (const { code, severity, nodes } of this.#groups) {
      for (const [role, { length }] of Map.groupBy(nodes, ({ isServer }) => (isServer ? 'server' : 'client')))
        this.#metrics
          .meter('leader.condition_seconds', { code, severity, role })
          .add((length * refreshMs) / 1_000)
    }
  }
}
