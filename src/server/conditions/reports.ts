/** The leader's copy of the conditions that agents report. It is not replicated: agents repeat their reports. */
import { serverOf } from '../../agent/membership/tags.ts'
import { reportEveryMs } from '../../ports/condition-report.ts'
import type { Clock } from '../../base/clock.ts'
import { conditionTable } from '../../base/condition-table.ts'
import type { Condition } from '../../base/condition.ts'
import { failure } from '../../base/failure.ts'
import type { Metrics } from '../../base/metrics.ts'
import { compareKeys, compareText } from '../../base/order.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { ConditionGroup, ReportedConditions, Reporter } from '../../ports/conditions.ts'

type Pool = Pick<GossipPool, 'members'>

interface Report {
  readonly conditions: readonly Condition[]
  readonly atMs: number
}

/** Two reports in a row may be lost. An agent that has restarted does not withdraw its last one. */
const expiresMs = 3.5 * reportEveryMs
const reportsMax = 10_000
const refreshMs = 2_000

/** With the ID, a new agent does not inherit the report of one that had its name. */
const keyOf = ({ id, node }: Reporter): string => `${id} ${node}`

export class ConditionReports implements ReportedConditions {
  readonly #clock: Clock
  readonly #metrics: Metrics
  readonly #reports = new Map<string, Report>()
  #groups: readonly ConditionGroup[] = []
  /** Infinity unless this server leads. */
  #leadsSinceMs = Infinity

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#clock = clock
    this.#metrics = metrics
  }

  /** Call this when this server becomes the leader. */
  start(pool: Pool): Stop {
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

  accept(reporter: Reporter, conditions: readonly Condition[]): void {
    if (this.#leadsSinceMs === Infinity) throw failure('raft.not-leader')
    const key = keyOf(reporter)
    this.#reports.delete(key)
    if (conditions.length === 0) return
    if (this.#reports.size >= reportsMax)
      throw failure('link.busy', { reason: `${reportsMax} agents already report conditions` })
    this.#reports.set(key, { conditions, atMs: this.#clock.nowMs() })
  }

  groups(): readonly ConditionGroup[] {
    return this.#groups
  }

  isComplete(): boolean {
    return this.#clock.nowMs() >= this.#leadsSinceMs + expiresMs
  }

  #pruneAndGroup(pool: Pool): ConditionGroup[] {
    const alive = pool.members().filter(({ status }) => status === 'alive')
    const byKey = new Map(alive.map((each) => [keyOf({ id: each.tags['id'] ?? '', node: each.name }), each]))
    for (const [key, { atMs }] of this.#reports)
      if (!byKey.has(key) || this.#clock.nowMs() >= atMs + expiresMs) this.#reports.delete(key)
    const rows = [...byKey].flatMap(([key, member]) =>
      (this.#reports.get(key)?.conditions ?? []).map((each) => ({
        ...each,
        node: member.name,
        isServer: serverOf(member) !== undefined,
      })),
    )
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
