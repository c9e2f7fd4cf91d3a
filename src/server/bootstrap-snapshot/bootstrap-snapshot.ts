/** `bootstrap_snapshot`: a new cluster restores a backup before anybody sees its state. See DESIGN.md in this directory. */
import { adoptionOfAll } from '../../state/namespaces/adoption.ts'
import { Stores } from '../../state/namespaces/stores.ts'
import { exponentialBackoff } from '../../base/backoff.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { Clock } from '../../base/clock.ts'
import type { Condition } from '../../domain/condition.ts'
import { failure } from '../../base/failure.ts'
import { newestLevel } from '../../domain/format-level.ts'
import { debounce } from '../../base/debounce.ts'
import type { Logger } from '../../base/logger.ts'
import { pause } from '../../base/pause.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import { describeSnapshots } from '../../agent/membership/formation.ts'
import type { ServerDirectory } from '../../agent/membership/server-directory.ts'
import { snapshotTag } from '../../agent/membership/tags.ts'
import { replyOf } from '../../ports/request.ts'
import type { Layer } from '../../ports/route.ts'
import type { SnapshotFile, SnapshotFileReader, SnapshotPaths } from '../../ports/own-server.ts'
import type { StateStore } from '../../state/index.ts'
import { leaderMoved } from '../leader-moved.ts'
import type { LeaderDuty } from '../leader/leader.ts'
import { formatFloor, noFloor } from '../quota/capacity.ts'
import type { TaggedPool } from '../quota/shared-quota.ts'
import type { ServerRegistry } from '../registry.ts'
import { OwnFile, tagOf } from './own-file.ts'

const lookEveryMs = 250
/** Server tags differ briefly while servers start, and when the restore ends. */
const warningDelayMs = 3_000
const retryDelayMs = exponentialBackoff({ min: 1_000, max: 30_000 })
/** Client agents that have lost all servers try to join every 30 s by default. This covers two attempts. */
const rejoinMs = 70_000

interface Parts {
  /** Undefined without the setting. Such a server still waits if others have it. */
  readonly paths: SnapshotPaths | undefined
  readonly read: SnapshotFileReader
  readonly hasAccessControl: boolean
  readonly isSecured?: boolean
  readonly state: StateStore
  readonly servers: Pick<ServerDirectory, 'alive'>
  readonly clock: Clock
  readonly log: Logger
}

type Restorer = Pick<ServerRegistry, 'restore' | 'newId'>

export class BootstrapSnapshot {
  readonly #parts: Parts
  readonly #file: OwnFile | undefined
  /** Why the last restore of this leader failed. */
  #failure: string | undefined
  #awaitedAtMs = -Infinity

  constructor(parts: Parts) {
    this.#parts = parts
    this.#file = parts.paths && new OwnFile(parts.paths, parts.read)
  }

  /** True while the state is to be replaced by a snapshot, and must not be shown. The restore sets the cluster ID. */
  readonly isAwaited = (): boolean => {
    const { state, servers } = this.#parts
    if (state.metadata('cluster-id') !== undefined) return false
    return this.#file !== undefined || servers.alive().some(({ snapshot }) => snapshot !== undefined)
  }

  /** True shortly after the restore, while agents that gossip does not know may still be on their way. */
  readonly expectsAgents = (): boolean => this.#parts.clock.nowMs() < this.#awaitedAtMs + rejoinMs

  /** For the leader, whose writes the restore would undo. Callers wait as for an election. */
  readonly refuseUntilRestored: Layer = (next) => (request) =>
    this.isAwaited() && !request.route.needsNoState
      ? Promise.resolve(replyOf(failure('raft.no-leader')))
      : next(request)

  conditions(): readonly Condition[] {
    if (!this.isAwaited() || this.#isFormed()) return []
    const waiting = 'this server serves no data until the cluster has restored its bootstrap_snapshot'
    return [{ code: 'awaiting-snapshot', message: this.#problem() ?? waiting }]
  }

  /** Verifies the file and announces it to the other servers, until the cluster exists. */
  announceIn(pool: TaggedPool): Stop {
    const running = new Cancellation()
    if (this.#file && this.isAwaited()) void this.#announce(this.#file, pool, running)
    return () => running.cancel()
  }

  /** A leader task that starts `tasks` immediately, or after the restore if one is awaited. */
  before(tasks: readonly LeaderDuty[], registry: Restorer): LeaderDuty {
    const start = (): Stop => stopAll(tasks.map((task) => task()))
    return () => {
      if (!this.isAwaited()) return start()
      const leading = new Cancellation()
      void this.#restoreWhenPossible(registry, leading).then(() => {
        if (!leading.cancelled) leading.onCancel(start())
      })
      return () => leading.cancel()
    }
  }

  async #announce(file: OwnFile, pool: TaggedPool, running: Cancellation): Promise<void> {
    const { state, clock, log } = this.#parts
    const isNeeded = (): boolean => this.isAwaited() && !running.cancelled
    const publish = (): void => {
      const { tags } = pool.self()
      if (tags[snapshotTag] !== file.tag) pool.setTags({ ...tags, [snapshotTag]: file.tag })
    }
    const options = { formatLevel: newestLevel, onRecord: (kind: number) => this.#refuseToOpen(kind) }
    const debounced = debounce<string>(clock, warningDelayMs)
    let logged: string | undefined
    for (publish(); isNeeded(); await pause(clock, lookEveryMs, running)) {
      await file.verify(adoptionOfAll(new Stores(state), 0, options), isNeeded)
      if (!isNeeded()) break
      publish()
      const found = this.#isFormed() ? undefined : this.#problem()
      const problem = file.problem === undefined ? debounced(found) : found
      if (problem !== undefined && problem !== logged) log.warn(problem, { condition: 'awaiting-snapshot' })
      logged = problem
    }
    if (running.cancelled) return
    this.#awaitedAtMs = clock.nowMs()
    const { [snapshotTag]: _, ...tags } = pool.self().tags
    pool.setTags(tags)
  }

  /** A cluster key that is forgotten in the haste of a recovery must not give all data to everybody. */
  #refuseToOpen(kind: number): void {
    const { state, hasAccessControl } = this.#parts
    if (!hasAccessControl && state.schema.kind(kind)?.table.marksSecured)
      throw failure('snapshot.damaged', {
        reason:
          'it is the backup of a secured cluster, which this server would open to everyone; restart it with cluster_key_file',
      })
  }

  /** Whether another server has the state already, so that this one only has to catch up. */
  #isFormed(): boolean {
    return this.#parts.servers.alive().some(({ cluster }) => cluster !== '')
  }

  #problem(): string | undefined {
    const file = this.#file
    if (file?.problem === undefined) return describeSnapshots(this.#parts.servers) ?? this.#failure
    return (
      `cannot use bootstrap_snapshot ${file.paths.file}: ${file.problem}. No new cluster forms until you replace ` +
      'the file, or remove the setting to start without data'
    )
  }

  async #restoreWhenPossible(registry: Restorer, leading: Cancellation): Promise<void> {
    const { clock, servers } = this.#parts
    // A server with a cluster ID belongs to another cluster, and must not hold up the restore.
    const founders = { alive: () => servers.alive().filter(({ cluster }) => cluster === '') }
    for (let failures = 0; this.isAwaited() && !leading.cancelled;) {
      const file = this.#file
      let delayMs = lookEveryMs
      try {
        if (file && describeSnapshots(founders) === undefined) await this.#restore(file, registry, leading)
      } catch (error) {
        if (!leaderMoved(error) && !leading.cancelled) {
          this.#failure = `cannot restore bootstrap_snapshot ${file?.paths.file}: ${(error as Error).message}`
          delayMs = retryDelayMs(++failures)
        }
      }
      if (this.isAwaited()) await pause(clock, delayMs, leading)
    }
    this.#failure = undefined
  }

  async #restore({ paths, tag }: OwnFile, registry: Restorer, leading: Cancellation): Promise<void> {
    const { read, clock, log } = this.#parts
    const metadata = { 'cluster-id': registry.newId(), 'quota-floor': formatFloor(noFloor) }
    async function* agreed(snapshot: SnapshotFile): AsyncGenerator<Buffer> {
      yield* snapshot.content
      if (tagOf(snapshot) !== tag) throw new Error('the file has changed since the servers compared it')
      // In a later term, the cluster may be in use.
      if (leading.cancelled) throw failure('raft.not-leader')
    }
    await read(paths, async (snapshot) => {
      const { savedAtMs } = snapshot
      const fields = { file: paths.file, ...(savedAtMs && { saved: new Date(savedAtMs).toISOString() }) }
      log.info('restoring bootstrap_snapshot', fields)
      await registry.restore(agreed(snapshot), { metadata })
      this.#awaitedAtMs = clock.nowMs()
      log.info('restored bootstrap_snapshot; the cluster is serving requests', fields)
      const unsupported = snapshot.omitted()
      if (unsupported)
        log.warn('restored a Consul snapshot, skipping unsupported records', {
          omitted: unsupported,
        })
    })
    this.#warnOfAccess()
  }

  #warnOfAccess(): void {
    const { state, hasAccessControl, isSecured, log } = this.#parts
    if (isSecured)
      return log.warn(
        'repeat each "proconsul host remove" and "invite revoke" since the backup, which has undone them',
      )
    const hasTokens = state.access.all('tokens').run().value.length > 1
    if (hasTokens && !hasAccessControl)
      log.warn(
        'the snapshot has tokens, but ACLs are disabled here, so anyone can read and change everything; set acl.enabled',
      )
    if (!hasTokens && hasAccessControl)
      log.warn(
        "the snapshot has no tokens; unless acl.tokens.initial_management is set, run 'proconsul acl bootstrap' before somebody else does",
      )
  }
}
