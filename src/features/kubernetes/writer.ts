/** Keeps the node's instances in sync with the cluster, for one term of the lock. */
import { urlOf } from '../../../sdk/src/transport/request.ts'
import type { Clock } from '../../base/clock.ts'
import { pause } from '../../base/pause.ts'
import { endingQuery, type Ending } from '../../domain/ending.ts'
import type { Follow } from '../../follow/follow.ts'
import { indexIn, isPartial, type ApiReply } from '../../ports/request.ts'
import { podStartingOutput } from '../../state/container-marks.ts'
import type { ApiServer } from './api-server.ts'
import type { Cluster, DesiredState } from './cluster.ts'
import {
  differenceOf,
  entriesOf,
  inBatches,
  podUidOf,
  removalOf,
  type Change,
  type Entry,
  type Pod,
} from './difference.ts'
import { Inspector } from './inspector.ts'
import type { Term } from './lock.ts'
import { stopped } from './pods.ts'
import { jsonIn, RegistryRefusal, type AskRegistry } from './registry.ts'
import { tokenAdvice, type Reports } from './reports.ts'
import { Wakeup } from './wakeup.ts'

export interface WriterParts {
  readonly ask: AskRegistry
  readonly follow: Follow
  readonly server: ApiServer
  readonly cluster: Cluster
  readonly node: string
  readonly clock: Clock
  readonly reports: Reports
}

/** How often the whole node is read and rejected instances are retried. */
const compareEveryMs = 60_000
/** The minimum time between two comparisons that are triggered by other writers. */
const noticeEveryMs = 2_000
const retryMs = 500
const tickMs = 1_000
/** The polling interval while a removal is waiting for its reason. */
const waitingMs = 100

export class Writer {
  readonly #parts: WriterParts
  readonly #term: Term
  readonly #wakeup: Wakeup
  readonly #inspector: Inspector
  /** The instances in the catalog. */
  #stored = new Map<string, Entry>()
  /** The changes that the servers rejected, keyed by instance ID. */
  readonly #refused = new Map<
    string,
    { readonly content: string; readonly problem: string; isDue: boolean }
  >()
  /** The IDs whose pod has left in this pass. */
  #vacated = new Set<string>()
  #compareAtMs = 0
  /** The index up to which `#stored` is known to be correct, and the newest index that the node is known to have. */
  #storedIndex = 0
  #nodeIndex = 0
  #hasWork = true
  /** The node has instances that the token may not read, and so cannot remove. */
  #hasHidden = false

  constructor(parts: WriterParts, term: Term) {
    const { server, clock } = parts
    this.#parts = parts
    this.#term = term
    this.#wakeup = new Wakeup(clock)
    this.#inspector = new Inspector({ server, clock, cancellation: term.cancellation, wake: this.#wake })
  }

  get instanceCount(): number {
    return this.#stored.size
  }

  async run(): Promise<void> {
    const { cluster, clock, reports } = this.#parts
    const { cancellation } = this.#term
    cancellation.onCancel(cluster.changes.add(this.#wake))
    void this.#noticeOthers()
    while (!cancellation.cancelled) {
      const isDue = this.#hasWork || this.#isOutdated
      if (isDue && this.#term.isInformed() && !(await reports.attempt('writer', this.#pass()))) {
        // A write may have succeeded even though its response was lost.
        this.#compareAtMs = 0
        await pause(clock, retryMs, cancellation)
        continue
      }
      this.#inspector.ask()
      await this.#wakeup.sleep(this.#hasWork && this.#term.isInformed() ? waitingMs : tickMs, cancellation)
    }
    reports.forget('writer')
  }

  /** Reads the node again, and retries rejected changes. */
  compareSoon(): void {
    this.#compareAtMs = 0
    this.#wake()
  }

  readonly #wake = (): void => {
    this.#hasWork = true
    this.#wakeup.wake()
  }

  get #isOutdated(): boolean {
    return this.#parts.clock.nowMs() >= this.#compareAtMs || this.#nodeIndex > this.#storedIndex
  }

  /** The filter matches nothing, because only the index matters. The index decreases when a backup is restored. */
  async #noticeOthers(): Promise<void> {
    const { follow, node } = this.#parts
    const request = {
      subject: `the node ${node}`,
      target: () =>
        urlOf('GET /v1/health/node/{node}', {
          path: { node },
          query: { registered: true, filter: 'CheckID==""' },
        }),
      intervalMs: noticeEveryMs,
      // The next pass reports a failure.
      retry: { delayMs: () => noticeEveryMs, isReported: () => false },
      cancellation: this.#term.cancellation,
    }
    const decode = (reply: ApiReply): number => {
      if (reply.status !== 200) throw new RegistryRefusal(reply)
      return indexIn(reply)
    }
    for await (const index of follow(request, decode)) {
      if (index < this.#nodeIndex) this.#compareAtMs = 0
      this.#nodeIndex = index
      this.#wakeup.wake()
    }
  }

  async #pass(): Promise<void> {
    const { cluster, node, reports } = this.#parts
    if (this.#isOutdated) await this.#readNode()
    if (!this.#term.isInformed()) return
    this.#hasWork = false
    const wanted = cluster.wanted(this.#stored)
    const { changes, removed: unwanted } = differenceOf(
      node,
      wanted.instances,
      this.#stored,
      this.#inspector.notReadyReasons,
    )
    const removed = unwanted.filter(({ service }) => !wanted.foreign.has(service.ID))
    const departed = removed.flatMap((entry) => unexplainedPods(entry, wanted))
    this.#inspector.follow({ departed, ...unreadyPods(changes) })
    for (const { entry } of changes.filter(({ operations }) => operations.length === 0))
      this.#stored.set(entry.service.ID, entry)
    const writes = changes.filter(({ operations }) => operations.length > 0)
    this.#forgetRefusals([...writes.map(({ entry }) => entry), ...removed])
    await this.#write(writes, undefined)
    await this.#remove(removed, wanted)
    await this.#endOverrides()
    const refusals = [...this.#refused.values()].map(({ problem }) => problem)
    reports.setProblems('writer', [
      ...(this.#hasHidden ? [hiddenProblem(node)] : []),
      ...wanted.problems,
      ...refusals,
      ...[this.#inspector.problem ?? []].flat(),
    ])
  }

  async #readNode(): Promise<void> {
    const { ask, node, clock } = this.#parts
    const isPlanned = clock.nowMs() >= this.#compareAtMs
    const noticed = this.#nodeIndex
    this.#hasWork = true
    this.#compareAtMs = clock.nowMs() + compareEveryMs
    const parts = { path: { node }, query: { registered: true, consistent: true } }
    const checks = await ask('GET /v1/health/node/{node}', parts)
    const services = await ask('GET /v1/catalog/node-services/{node}', parts)
    this.#stored = entriesOf(jsonIn(services)?.Services ?? [], jsonIn(checks) ?? [], this.#stored)
    this.#hasHidden = isPartial(services)
    this.#storedIndex = Math.max(indexIn(checks), noticed)
    if (isPlanned) for (const refusal of this.#refused.values()) refusal.isDue = true
  }

  #forgetRefusals(pending: readonly Entry[]): void {
    if (this.#refused.size === 0) return
    const ids = new Set(pending.map(({ service }) => service.ID))
    for (const id of this.#refused.keys()) if (!ids.has(id)) this.#refused.delete(id)
  }

  /** Crashes come last, so that a service that loses all instances simultaneously is recorded as gone. */
  async #remove(removed: readonly Entry[], wanted: DesiredState): Promise<void> {
    const byEnding = new Map<Ending, Change[]>([[stopped, []]])
    for (const entry of removed) {
      const endings = unexplainedPods(entry, wanted).map((pod) => this.#inspector.endingOf(pod))
      if (endings.includes(undefined)) {
        this.#hasWork = true
        continue
      }
      const ending = endings.find((each) => each !== stopped) ?? stopped
      byEnding.getOrInsert(ending, []).push(removalOf(this.#parts.node, entry))
    }
    for (const [ending, changes] of byEnding) await this.#write(changes, ending)
  }

  /** IDs are derived from addresses, so a later pod would inherit this pod's maintenance or weight override. */
  async #endOverrides(): Promise<void> {
    const { ask, node } = this.#parts
    const ids = this.#vacated
    if (ids.size === 0) return
    this.#vacated = new Set()
    const overrides = jsonIn(await ask('GET /v1/catalog/overrides', { query: { node } }))
    for (const { ServiceID } of overrides) {
      if (ids.has(ServiceID))
        await ask('DELETE /v1/catalog/override', { query: { node, 'service-id': ServiceID } })
    }
  }

  /** With an `ending`, the changes are removals. */
  async #write(changes: readonly Change[], ending: Ending | undefined): Promise<void> {
    const isWorthTrying = ({ entry, operations }: Change): boolean => {
      const refusal = this.#refused.get(entry.service.ID)
      return !refusal || refusal.isDue || refusal.content !== JSON.stringify(operations)
    }
    for (const batch of inBatches(changes.filter(isWorthTrying))) {
      try {
        await this.#commit(batch, ending)
      } catch (error) {
        for (const rest of await this.#afterRefusal(batch, error)) await this.#write(rest, ending)
      }
    }
  }

  async #commit(batch: readonly Change[], ending: Ending | undefined): Promise<void> {
    const operations = [this.#term.fence, ...batch.flatMap((change) => change.operations)]
    const reply = await this.#parts.ask('PUT /v1/txn', {
      query: ending ? endingQuery(ending) : {},
      body: operations,
    })
    this.#storedIndex = reply.appliedIndex ?? this.#storedIndex
    for (const { entry } of batch) {
      const former = podUidOf(this.#stored.get(entry.service.ID))
      if (former && (ending || former !== podUidOf(entry))) this.#vacated.add(entry.service.ID)
      this.#refused.delete(entry.service.ID)
      if (ending) this.#stored.delete(entry.service.ID)
      else this.#stored.set(entry.service.ID, entry)
    }
  }

  /** One service must not hold up the others. Returns the parts of the batch that may work by themselves. */
  async #afterRefusal(batch: readonly Change[], error: unknown): Promise<readonly (readonly Change[])[]> {
    if (!(error instanceof RegistryRefusal)) throw error
    if (error.operations.has(0)) await this.#term.confirm()
    const isAboutContent =
      error.operations.size > 0 || [400, 413].includes(error.status) || error.code === 'limits.state-quota'
    if (error.operations.has(0) || !isAboutContent) throw error
    const byName = Map.groupBy(batch, ({ entry }) => entry.service.Service)
    if (byName.size > 1) return [...byName.values()]
    // Health updates for existing instances must go through even if the quota has no room for new ones.
    const byAge = Map.groupBy(batch, ({ entry }) => this.#stored.has(entry.service.ID))
    if (byAge.size > 1) return [...byAge.values()]
    for (const { entry, operations } of batch) {
      const { ID, Service, Meta } = entry.service
      const problem = `The servers rejected ${Service} from the namespace ${Meta?.['external-k8s-ns']}: ${error.message}${tokenAdvice(error)}`
      this.#refused.set(ID, { content: JSON.stringify(operations), problem, isDue: false })
    }
    return []
  }
}

const hiddenProblem = (node: string): string =>
  `kubernetes.token cannot read all instances on the node ${node}, so their dead pods stay healthy; ` +
  `give it service:write on their names until the agent has removed them, or deregister them`

/** The pods that have left a Service without being terminated. */
function unexplainedPods({ service, pods }: Entry, { names, terminating }: DesiredState): readonly Pod[] {
  return names.has(service.Service) ? pods.filter(({ uid }) => !terminating.has(uid)) : []
}

function unreadyPods(changes: readonly Change[]): Record<'failing' | 'starting', Pod[]> {
  const found: Record<'failing' | 'starting', Pod[]> = { failing: [], starting: [] }
  for (const { check, pods } of changes.map(({ entry }) => entry)) {
    if (check?.Status === 'passing') continue
    for (const pod of pods) found[check?.Output === podStartingOutput ? 'starting' : 'failing'].push(pod)
  }
  return found
}
