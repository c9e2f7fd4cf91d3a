/** Derives from the state which checks the servers must run. Every server holds the full list, so that it can take over. */
import type { Clock } from '../../../base/clock.ts'
import { retentionMsMax } from '../../../domain/protection-options.ts'
import { runSteps, type Steps } from '../../../base/steps.ts'
import type { Stop } from '../../../base/stop.ts'
import { onChange } from '../../../server/leader/passes.ts'
import { type CheckRecord, type NodeData, type StateReader } from '../../../state/index.ts'
import { parseTerms, viewOf, type CheckSpec } from '../instances.ts'
import {
  checkTable,
  instanceOf,
  instanceTable,
  isClusterNode,
  resultOf,
  type TidyCommand,
} from '../tables.ts'
import { externalTerms, isAbandoned, isEsmRunning, isExternalNode, type Marker } from './external.ts'
import { defaultMarker } from '../settings.ts'

export interface Job {
  readonly key: string
  readonly check: CheckRecord
  /** This object stays the same as long as the check's definition does not change. */
  readonly terms: CheckSpec
  /** The text that `terms` was read from. */
  readonly source: string
  readonly isExternal: boolean
  /** When this server first saw the check with this status and definition. The value survives elections. */
  readonly sinceMs: number
  /** Only on the leader: when the application last registered the check. */
  registeredAtMs: number
  /** Until this time, the check is critical only because it is new. */
  readonly startingUntilMs: number
  /** The service may need a longer critical period than `terms` allow. */
  readonly criticalMsMin: () => number
}

export const keyOf = ({ node, id }: Pick<CheckRecord, 'node' | 'id'>): string =>
  `${node.length}:${node}/${id}`

/** Whether the check has been critical long enough for its service to be deregistered. */
export function isOverdue(job: Job, nowMs: number): boolean {
  const { check, terms, sinceMs } = job
  if (check.status !== 'critical' || check.serviceId === '' || !terms.deregisterCriticalAfterMs) return false
  return nowMs - sinceMs >= criticalMsMax(job) && !isRegisteredAgain(job, nowMs)
}

/** Whether a registration has restarted the critical period. An identical registration is not logged, so other servers miss it. */
export const isRegisteredAgain = (job: Job, nowMs: number): boolean =>
  nowMs - job.registeredAtMs < criticalMsMax(job)

const criticalMsMax = ({ terms, criticalMsMin }: Job): number =>
  Math.max(terms.deregisterCriticalAfterMs ?? 0, criticalMsMin())

/** How long a new check may need to pass. */
function startMsOf({ action, successBeforePassing }: CheckSpec): number {
  if (action.kind === 'ttl') return action.ttlMs
  return 'intervalMs' in action ? action.timeoutMs + action.intervalMs * Math.max(1, successBeforePassing) : 0
}

export type Leftovers = Omit<TidyCommand, 'type'>

const pauseMsMin = 100
const pauseMsMax = 2_000
/** Limits scans to about 5% of the time when the catalog changes constantly. */
const pauseFactor = 20

export class JobBoard {
  jobs: ReadonlyMap<string, Job> = new Map()
  leftovers: Leftovers = { services: [], checks: [], nodes: [] }
  /** Checks that servers ran until their node lost `external-node`. */
  abandoned: readonly CheckRecord[] = []
  readonly #state: StateReader
  readonly #clock: Clock
  readonly marker: Marker
  readonly #listeners = new Set<() => void>()
  /** The healthy version of each check by key, retained until a scan has seen a later version. */
  readonly #healthy = new Map<string, CheckRecord>()
  #restores = 0

  constructor(state: StateReader, clock: Clock, marker: Marker = defaultMarker) {
    this.marker = marker
    this.#state = state
    this.#clock = clock
  }

  /** Calls the listener after each scan. */
  onScan(listener: () => void): Stop {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /** The leader calls this before it changes the status, because a scan may miss a short healthy period. */
  noteHealthy(check: CheckRecord): void {
    this.#healthy.set(keyOf(check), check)
  }

  noteRegistered(check: Pick<CheckRecord, 'node' | 'id'>): void {
    const job = this.jobs.get(keyOf(check))
    if (job) job.registeredAtMs = this.#clock.nowMs()
  }

  /** Whether a critical check is new and has not had time to pass yet. */
  isStarting(check: CheckRecord): boolean {
    const job = this.jobs.get(keyOf(check))
    if (this.#healthy.get(keyOf(check))?.createIndex === check.createIndex) return false
    return job?.check.createIndex !== check.createIndex || this.#clock.nowMs() < job.startingUntilMs
  }

  start(): Stop {
    const [state, clock] = [this.#state, this.#clock]
    let [isDue, isBusy, isStopped] = [false, false, false]
    let cancel: Stop = () => {}
    const scan = async (): Promise<void> => {
      isBusy = isDue
      if (!isDue) return
      isDue = false
      const beganMs = clock.nowMs()
      await runSteps(this.#scan())
      if (isStopped) return
      for (const listener of this.#listeners) listener()
      const pauseMs = Math.min(pauseMsMin + pauseFactor * (clock.nowMs() - beganMs), pauseMsMax)
      cancel = clock.after(pauseMs, () => void scan())
    }
    const request = (): void => {
      isDue = true
      if (!isBusy) void scan()
    }
    const topics = [...state.nodesWithChecks().topics, ...state.table(checkTable).all().topics]
    const unwatch = onChange(state, topics, request)
    request()
    return () => {
      isStopped = true
      unwatch()
      cancel()
    }
  }

  *#scan(): Steps<void> {
    // State listeners must return before the state is read.
    yield
    const state = this.#state
    const view = viewOf(state)
    const known = this.#restores === state.restores ? this.jobs : new Map<string, Job>()
    if (this.#restores !== state.restores) this.#healthy.clear()
    this.#restores = state.restores
    const jobs = new Map<string, Job>()
    const leftovers = { services: [] as string[], checks: [] as string[], nodes: [] as string[] }
    const add = (job: Job | undefined): unknown => job && jobs.set(job.key, job)
    for (const [at, { id }] of view.rows(instanceTable).all().entries()) {
      if (!instanceOf(view, id)) leftovers.services.push(id)
      if (at % 64 === 0) yield
    }
    for (const [at, row] of view.rows(checkTable).all().entries()) {
      const check = resultOf(view, row)
      if (check) add(this.#jobOf(known, check, row.terms))
      else leftovers.checks.push(row.id)
      if (at % 64 === 0) yield
    }
    const nodes = state.nodes().run().value
    const isExternal = (node: NodeData): boolean => isExternalNode(node, this.marker)
    const runsExternal = nodes.some(isExternal) && !(yield* isEsmRunning(state, nodes))
    for (const [at, node] of nodes.entries()) {
      if (at % 64 === 0) yield
      if (isClusterNode(node)) {
        if (state.node(node.name).run().value?.services.length === 0) leftovers.nodes.push(node.name)
      } else if (runsExternal && isExternal(node)) {
        for (const check of state.registeredChecks(node.name).run().value) {
          add(this.#jobOf(known, check, undefined))
          yield
        }
      }
    }
    const ended = [...known.values()].filter((job) => job.isExternal && !jobs.has(job.key))
    this.abandoned = [...this.abandoned, ...ended.map(({ check }) => check)].filter((check) =>
      isAbandoned(state, check, this.marker),
    )
    this.jobs = jobs
    for (const [key, { node, id, modifyIndex }] of this.#healthy) {
      const isSeen = (jobs.get(key)?.check.modifyIndex ?? 0) > modifyIndex
      if (isSeen || !state.catalog.check(node, id)) this.#healthy.delete(key)
    }
    this.leftovers = leftovers
  }

  /** `stored` is undefined for an external check, whose definition is in the catalog. */
  #jobOf(known: ReadonlyMap<string, Job>, check: CheckRecord, stored: string | undefined): Job | undefined {
    const key = keyOf(check)
    const before = known.get(key)
    const isExternal = stored === undefined
    if (before?.check === check && (isExternal ? before.isExternal : before.source === stored)) return before
    const source = stored ?? JSON.stringify(check.definition)
    const read = (): CheckSpec | undefined => (isExternal ? externalTerms(check) : parseTerms(source))
    const terms = before?.source === source ? before.terms : read()
    if (!terms) return undefined
    const nowMs = this.#clock.nowMs()
    const earlier = before?.check.createIndex === check.createIndex ? before : undefined
    const wasHealthy =
      check.status !== 'critical' || this.#healthy.get(key)?.createIndex === check.createIndex
    const startingUntilMs = wasHealthy ? -Infinity : (earlier?.startingUntilMs ?? nowMs + startMsOf(terms))
    const hasOnlyNewReason =
      !wasHealthy &&
      terms.action.kind === 'ttl' &&
      earlier?.terms === terms &&
      earlier.check.status === 'critical' &&
      earlier.check.output !== check.output
    const sinceMs = hasOnlyNewReason ? earlier.sinceMs : nowMs
    const criticalMsMin = (): number =>
      retentionMsMax(this.#state.catalog.service(check.node, check.serviceId))
    const registeredAtMs = earlier?.registeredAtMs ?? -Infinity
    return { key, check, terms, source, isExternal, sinceMs, registeredAtMs, startingUntilMs, criticalMsMin }
  }
}
