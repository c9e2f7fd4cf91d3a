/** Copies tables from the primary datacenter while this server leads another one. Each table has a loop of its own. */
import { exponentialBackoff } from '../base/backoff.ts'
import { Cancellation } from '../base/cancellation.ts'
import type { Condition } from '../domain/condition.ts'
import { failure, isFailure } from '../base/failure.ts'
import { pause } from '../base/pause.ts'
import { stopAll, type Stop } from '../base/stop.ts'
import type { AgentTokens } from '../ports/agent-tokens.ts'
import type { Registry } from '../ports/registry.ts'
import {
  NeedsConsent,
  type Page,
  type ReplicatedTable,
  type Replicator,
  type TableStatus,
} from '../ports/replication.ts'
import { apiRequest, indexIn, type ApiHandler, type ApiReply } from '../ports/request.ts'
import type { Tools } from '../ports/tools.ts'
import { formatLevelTopic } from '../state/topics.ts'
import { createFollow, tokenHeaderOf } from './follow.ts'

export interface ReplicationParts {
  readonly registry: Pick<Registry, 'state' | 'inDatacenter' | 'nowMs'>
  readonly tokens: Pick<AgentTokens, 'get'> | undefined
  readonly tools: Pick<Tools, 'clock' | 'log' | 'metrics' | 'followMonitor'>
}

interface Stored<Row> {
  /** The dangling rows, which were not written. */
  readonly waiting: readonly Row[]
  readonly omission: string | void
}

const waitMs = 60_000
const backoff = exponentialBackoff({ min: 1_000, max: 10_000 })
/** While new records exceed the quota, each attempt still copies the revocations. */
const overQuotaRetryMsMax = 4_000
/** Longer than the backoff of the table that has the missing rows. */
const [danglingMsMax, danglingPollMs] = [12_000, 500]
/** Longer than an election in the primary datacenter. */
const toleratedMs = 30_000

export class Replication implements Replicator {
  readonly #parts: ReplicationParts
  readonly #primary: string
  readonly #copiers: Pick<TableCopier<unknown>, 'run' | 'name' | 'lastError'>[] = []

  constructor(parts: ReplicationParts, primary: string) {
    this.#parts = parts
    this.#primary = primary
  }

  add<Row>(table: ReplicatedTable<Row>): TableStatus {
    const copier = new TableCopier(this.#parts, table)
    const { status } = copier
    const { metrics } = this.#parts.tools
    const gauge = (name: 'status' | 'index', read: () => number): void =>
      metrics.gauge(`leader.replication.${table.name}.${name}`, () => (status.isRunning ? read() : undefined))
    gauge('status', () => Number(!copier.lastError))
    gauge('index', () => status.index)
    this.#copiers.push(copier)
    return status
  }

  whileLeader(): Stop {
    const { registry } = this.#parts
    const leading = new Cancellation()
    const handler: ApiHandler = (request) => registry.inDatacenter(this.#primary, request)
    for (const copier of this.#copiers) void copier.run(handler, leading)
    return () => leading.cancel()
  }

  conditions(): readonly Condition[] {
    const nowMs = this.#parts.tools.clock.nowMs()
    const errors = this.#copiers.flatMap(({ name, lastError }) => (lastError ? { name, ...lastError } : []))
    const asking = errors.flatMap(({ error }) => (error instanceof NeedsConsent ? error.message : []))
    const conditions: Condition[] =
      asking.length > 0 ? [{ code: 'replication-needs-consent', message: asking.join('; ') }] : []
    const stalled = errors.filter(
      ({ error, sinceMs }) => !(error instanceof NeedsConsent) && nowMs - sinceMs >= toleratedMs,
    )
    if (stalled.length === 0) return conditions
    const reasons = [...Map.groupBy(stalled, ({ error }) => error.message)].map(
      ([reason, tables]) => `${tables.map(({ name }) => name).join(', ')}: ${reason}`,
    )
    const seconds = Math.round((nowMs - Math.min(...stalled.map(({ sinceMs }) => sinceMs))) / 1_000)
    const problem = `for ${seconds} s, changes in the primary datacenter ${this.#primary} have not arrived, including changes that deny access`
    const remedy = 'check acl.tokens.replication, and connectivity to its servers'
    return [...conditions, { code: 'replication-stalled', message: [problem, ...reasons, remedy].join('; ') }]
  }
}

class TableCopier<Row> {
  readonly name: string
  readonly status: { -readonly [Key in keyof TableStatus]: TableStatus[Key] } = {
    isRunning: false,
    index: 0,
    succeededAtMs: undefined,
    failure: undefined,
  }
  /** Undefined unless the last round has failed, or has left something out. */
  lastError: { readonly error: Error; readonly sinceMs: number } | undefined
  readonly #parts: ReplicationParts
  readonly #table: ReplicatedTable<Row>

  constructor(parts: ReplicationParts, table: ReplicatedTable<Row>) {
    this.name = table.name
    this.#parts = parts
    this.#table = table
  }

  /** Starts over after a restore, which brings back revoked rows, and at a new format level, which may admit omitted ones. */
  async run(handler: ApiHandler, leading: Cancellation): Promise<void> {
    while (!leading.cancelled) {
      const current = new Cancellation()
      const end = (): void => current.cancel()
      const stop = stopAll([leading.onCancel(end), this.#parts.registry.state.watch([formatLevelTopic], end)])
      await this.#follow(handler, current).finally(stop)
    }
  }

  async #follow(handler: ApiHandler, leading: Cancellation): Promise<void> {
    const { registry, tokens, tools } = this.#parts
    const [table, status] = [this.#table, this.status]
    // The previous leader may not have copied everything.
    Object.assign(status, { isRunning: true, index: 0 })
    leading.onCancel(() => {
      status.isRunning = false
      this.lastError = undefined
    })
    let copied = { cluster: undefined as string | undefined, isComplete: true }
    let since = 0
    const knownIndex = (): number => status.index
    const token = (): string => tokens?.get('replication') ?? ''
    const target = (): string => {
      // Only a full round resends the rows that were omitted.
      since = copied.isComplete ? status.index : 0
      return `${table.path}?since=${since}`
    }
    const ask = async (query: string): Promise<Page<Row>> => {
      const request = { ...apiRequest('GET', `${table.path}?${query}`), headers: tokenHeaderOf(token()) }
      // Without a timeout, because a page may take long on a slow link.
      return table.read(await handler({ ...request, cancellation: leading }))
    }
    const copy = async (reply: ApiReply) => {
      const answer = table.read(reply)
      // A primary datacenter that has started from a backup uses the same indexes for other changes.
      const first = answer.isWhole || answer.cluster === copied.cluster ? answer : await ask('since=0')
      const pages = [first]
      for (let { next } = first; next !== undefined; next = pages.at(-1)?.next)
        pages.push(await ask(`since=${first.isWhole ? 0 : since}&after=${encodeURIComponent(next)}`))
      // The next round includes what changed since the first page.
      const index = indexIn(reply)
      const page = { ...first, rows: pages.flatMap(({ rows }) => rows) }
      const omission = await this.#storeLinked(page, () => ask(`since=${index}`), leading)
      return { index, cluster: first.cluster, omission }
    }
    const retry = {
      delayMs: (failures: number, error: Error) =>
        Math.min(backoff(failures), isFailure(error, 'limits.state-quota') ? overQuotaRetryMsMax : Infinity),
      onFailure: (error: Error) => this.#note(error),
      isReported: () => false,
    }
    const { name: subject, intervalMs } = table
    const request = { subject, target, token, knownIndex, waitMs, intervalMs, retry, cancellation: leading }
    const follow = createFollow({ ...tools, handler })
    for await (const { index, cluster, omission } of follow(request, copy)) {
      copied = { cluster, isComplete: !omission }
      Object.assign(status, { index, succeededAtMs: registry.nowMs() })
      this.#note(omission ? new Error(omission) : undefined)
    }
  }

  /**
   * Dangling rows wait for a limited time, because a stalled table must not stall the others. Later changes are copied
   * meanwhile: they may revoke access, or remove a link to a row that was deleted before it arrived.
   */
  async #storeLinked(
    page: Page<Row>,
    later: () => Promise<Page<Row>>,
    leading: Cancellation,
  ): Promise<string | void> {
    const [table, { clock }] = [this.#table, this.#parts.tools]
    const untilMs = clock.nowMs() + danglingMsMax
    let { waiting, omission } = await this.#store(page, { mayWait: true })
    while (waiting.length > 0) {
      await pause(clock, danglingPollMs, leading)
      if (leading.cancelled) throw failure('api.cancelled')
      const changes = await later()
      const [keys, removed] = [new Set(waiting.map((row) => table.keyOf(row))), new Set(changes.removed)]
      const rows = [
        ...waiting.filter((row) => !removed.has(table.keyOf(row))),
        // Other dangling rows get their own wait in the next round.
        ...changes.rows.filter((row) => keys.has(table.keyOf(row)) || !table.isDangling?.(row)),
      ]
      const stored = await this.#store(
        { ...changes, rows, isWhole: false },
        { mayWait: clock.nowMs() < untilMs },
      )
      waiting = stored.waiting
      omission ??= stored.omission
    }
    return omission
  }

  async #store(page: Page<Row>, { mayWait }: { readonly mayWait: boolean }): Promise<Stored<Row>> {
    const table = this.#table
    const given = new Map(page.rows.map((row) => [table.keyOf(row), row]))
    const gone = page.isWhole ? table.copies() : page.removed.flatMap((key) => table.copyOf(key) ?? [])
    const [added, changed]: [Row[], Row[]] = [[], []]
    for (const [key, row] of given) {
      const copy = table.copyOf(key)
      if (!copy) added.push(row)
      else if (table.contentOf(copy) !== table.contentOf(row)) changed.push(row)
    }
    const removed = [...new Set(gone)].filter((row) => !given.has(table.keyOf(row)))
    const isReady = (row: Row): boolean => !(mayWait && table.isDangling?.(row))
    const ready = { added: added.filter(isReady), changed: changed.filter(isReady), removed }
    const waiting = [...added, ...changed].filter((row) => !isReady(row))
    return { waiting, omission: await table.write(ready, page) }
  }

  #note(error: Error | undefined): void {
    const { registry, tools } = this.#parts
    const before = this.lastError
    this.lastError = error && { error, sinceMs: before?.sinceMs ?? tools.clock.nowMs() }
    const table = this.name
    if (!error)
      return before && tools.log.info('replication from the primary datacenter works again', { table })
    this.status.failure = { atMs: registry.nowMs(), message: error.message }
    if (error.message !== before?.error.message)
      tools.log.warn('replication from the primary datacenter fails; retrying', {
        table,
        reason: error.message,
      })
  }
}

/** Splits items into pieces of about this size, for pages and log entries. */
export function* inPieces<T>(items: readonly T[], pieceBytes: number): Iterable<readonly T[]> {
  let [start, bytes] = [0, 0]
  for (const [at, item] of items.entries()) {
    bytes += JSON.stringify(item).length
    if (bytes < pieceBytes && at < items.length - 1) continue
    yield items.slice(start, at + 1)
    start = at + 1
    bytes = 0
  }
}
