/** Keeps the catalog consistent with gossip. `catalog-member.ts` decides what must change for one member. */
import type { Clock } from '../../base/clock.ts'
import type { Listeners } from '../../base/listeners.ts'
import type { Logger } from '../../base/logger.ts'
import { TimeSlice } from '../../base/steps.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool, MemberEvent, PoolMember } from '../../gossip/index.ts'
import type { Registry } from '../../ports/registry.ts'
import type { RaftServer } from '../../raft/index.ts'
import type { SyncRequestPacer } from '../../agent/membership/sync-request-pacer.ts'
import { processTag, SyncRequests } from '../../agent/membership/sync-requests.ts'
import { releaseTag, serverOf } from '../../agent/membership/tags.ts'
import type { Autopilot } from '../raft-group/autopilot.ts'
import { absentCommand, catalogCommand, quotaAsRefusal, releaseName, serfHealth } from './catalog-member.ts'
import { isFounded } from './founding.ts'
import { isNameTaken } from './inventory.ts'
import { markCommands } from './marks.ts'
import { fullPassMs, type Job, type Pass } from './passes.ts'
import { ReturningNodes } from './returning-nodes.ts'
import { MemberIndex } from './member-index.ts'
import type { StartRounds } from './start-rounds.ts'
import { StartingAgents } from './starting-agents.ts'
import type { SyncTickets } from './sync-tickets.ts'
import type { WriteBudget } from './write-budget.ts'

export type CatalogMembers = Pick<
  GossipPool,
  'self' | 'member' | 'members' | 'onEvent' | 'query' | 'forceLeave'
>

interface ReconcilerParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly registry: Pick<Registry, 'state' | 'write' | 'namespace'> & {
    readonly foreignChanges: Listeners<[node: string]>
    readonly agentSync: Pick<
      SyncTickets,
      'inventories' | 'issued' | 'addedEarly' | 'firstSyncOf' | 'voidTicket' | 'noteNodeId'
    >
    readonly startRounds?: Pick<StartRounds, 'enter'>
  }
  readonly autopilot: Pick<Autopilot, 'settings'>
  readonly pool: CatalogMembers
  readonly writeBudget: WriteBudget
  readonly syncRequestPacer: SyncRequestPacer
  /** True while client agents are still finding the servers of a cluster that was set up again. */
  readonly expectsAgents?: () => boolean
  /** While gossip is unreliable, no node is marked as failed or removed for being unknown. */
  readonly isGossipReliable?: () => boolean
  readonly clock: Clock
  readonly log: Logger
}

const postponeMs = 2_000

/** Lives for one leader term. It notifies each agent whose node it has brought back, or whose entries others have changed. */
export class CatalogReconciler implements Job {
  readonly purpose = 'update the catalog'
  readonly #parts: ReconcilerParts
  /** Since when this server has been the leader with reliable gossip. */
  #informedSinceMs: number
  #index: MemberIndex | undefined
  readonly #pending = new Set<string>()
  /** Members that gossip has removed permanently and that must be removed from the catalog. */
  readonly #reaped = new Set<string>()
  /** Members that have joined or changed since their last turn. */
  readonly #fresh = new Set<string>()
  /** Members whose process this catalog had not seen before their last event. */
  readonly #newProcesses = new Set<string>()
  /** Members that are alive, but whose node ID is registered in the catalog under another name. */
  readonly #displaced = new Set<string>()
  /** Members that seem to have failed or to be gone, while gossip cannot be relied on or agents are still expected. */
  readonly #postponed = new Set<string>()
  /** Members whose name belongs to an external node. */
  readonly #namesakes = new Set<string>()
  #cancelRetry: Stop | undefined
  #wake = (): void => {}
  readonly #syncRequests: SyncRequests
  readonly #returning: ReturningNodes
  readonly #starting: StartingAgents

  constructor(parts: ReconcilerParts) {
    this.#parts = parts
    this.#informedSinceMs = parts.clock.nowMs()
    const { pool, syncRequestPacer: pacer, clock, log } = parts
    this.#syncRequests = new SyncRequests({ pool, pacer, clock, log })
    const onDue = (name: string): void => this.#addPending(name)
    this.#returning = new ReturningNodes({ clock, state: parts.registry.state, onDue })
    const requestSync = (member: PoolMember): void => this.#requestSync(member)
    this.#starting = new StartingAgents({ clock, tickets: parts.registry.agentSync, requestSync })
  }

  /** Events can come before the first pass, which may have to wait for other namespaces. */
  get #members(): MemberIndex {
    return (this.#index ??= new MemberIndex(this.#parts.pool.members()))
  }

  start(wake: () => void): Stop {
    this.#wake = wake
    const unwatch = this.#parts.registry.foreignChanges.add((node) => {
      const member = this.#members.get(node)
      if (!member) return
      this.#requestSync(member)
      // The change may also have removed what the leader maintains.
      this.#pending.add(member.name)
      wake()
    })
    return stopAll([
      unwatch,
      this.#parts.registry.agentSync.inventories.add((node, ids) => this.#returning.confirm(node, ids)),
      this.#parts.registry.agentSync.issued.add((node) => {
        this.#starting.endWait(node)
        // The external node is gone, so this agent's node is due.
        if (this.#namesakes.has(node)) this.#addPending(node)
      }),
      // The member's turn will find nothing to write, and so ask for no sync.
      this.#parts.registry.agentSync.addedEarly.add((node) => {
        const member = this.#members.get(node)
        if (member) this.#starting.expectSync(member)
      }),
      () => this.#starting.stop(),
      () => this.#syncRequests.stop(),
      () => this.#returning.stop(),
      () => this.#cancelRetry?.(),
    ])
  }

  onMember({ kind, member }: MemberEvent): boolean {
    const { name, tags } = member
    const isPresent = kind === 'join' || kind === 'update'
    const process = tags[processTag]
    if (!isPresent) this.#newProcesses.delete(name)
    else if (process && process !== this.#members.get(name)?.tags[processTag]) this.#newProcesses.add(name)
    if (kind === 'reap') {
      this.#members.delete(member)
      this.#reaped.add(name)
    } else {
      this.#members.set(member)
    }
    if (!isPresent) this.#returning.forget(name)
    this.#pending.add(name)
    if (isPresent) this.#fresh.add(name)
    else for (const displaced of this.#displaced) this.#pending.add(displaced)
    const round = kind === 'join' ? this.#roundFor(member) : undefined
    void round?.then(() => this.#wake())
    return !round
  }

  /** In a storm, the node of a new client agent waits for others. Any earlier pass takes it along. */
  #roundFor(member: PoolMember): Promise<void> | undefined {
    const { state, startRounds } = this.#parts.registry
    const isNew = this.#newProcesses.has(member.name) && !state.catalog.nodeRecord(member.name)
    return isNew && !serverOf(member) ? startRounds?.enter(member.name) : undefined
  }

  async run(pass: Pass): Promise<void> {
    const { registry, writeBudget, clock } = this.#parts
    // Clients treat a server in the catalog as a sign that the cluster is ready. Writing the initial records triggers another pass.
    if (!isFounded(registry.state)) return
    let addsAll = pass.isFull
    const startBatch = (membersMax: number): readonly Promise<void>[] => {
      // The term may have ended while this namespace waited for its turn.
      if (pass.isStopped()) return []
      if (addsAll) this.#addAll()
      addsAll = false
      return this.#takeBatch(membersMax).map((name) => this.#reconcile(name, pass))
    }
    const slice = new TimeSlice(clock)
    // Includes members that are added during the loop.
    while ((addsAll || this.#pending.size > 0) && !pass.isStopped()) {
      await writeBudget.run(registry.namespace, startBatch)
      if (slice.isUsedUp) await slice.renew()
    }
  }

  /** Writes for the same name or node ID depend on each other, so they go into different batches. */
  #takeBatch(membersMax: number): readonly string[] {
    const { catalog } = this.#parts.registry.state
    const batch: string[] = []
    const taken = new Set<string | undefined>()
    for (const name of this.#pending) {
      const keys = [name.toLowerCase(), this.#members.get(name)?.tags['id'], catalog.nodeRecord(name)?.id]
      if (batch.length === membersMax || keys.some((key) => key && taken.has(key))) break
      for (const key of keys) taken.add(key)
      this.#pending.delete(name)
      batch.push(name)
    }
    return batch
  }

  #addPending(name: string): void {
    this.#pending.add(name)
    this.#wake()
  }

  #addAll(): void {
    const { pool, registry } = this.#parts
    const members = pool.members()
    this.#index = new MemberIndex(members)
    for (const { name } of members) this.#pending.add(name)
    for (const { id, node } of registry.state.checksInState('any').run().value) {
      if (id === serfHealth) this.#pending.add(node)
    }
  }

  async #reconcile(name: string, pass: Pass): Promise<void> {
    const { pool, registry, clock, log } = this.#parts
    const member = this.#members.get(name)
    if (this.#isNamesake(name, member)) return
    const isMissing = !member || member.status === 'failed'
    if (isMissing && this.#parts.isGossipReliable?.() === false) return this.#postpone(name)
    const twin = member && this.#duplicateInCatalog(member)
    const isFresh = this.#fresh.delete(name)
    const isNewProcess = this.#newProcesses.delete(name)
    // Gossip briefly shows both names of a renamed agent as alive, and each write of the other name removes the node.
    if (twin && !isFresh) return void this.#displaced.add(name)
    this.#displaced.delete(name)
    // When this server leaves, its successor writes that. Without a successor, the entries must still exist when it
    // returns.
    if (member?.status === 'left' && member.name === pool.self().name) return
    if (member && this.#isGivenUp(member)) return pool.forceLeave(name, false)
    const isAlive = member?.status === 'alive' || member?.status === 'leaving'
    if (isAlive) registry.agentSync.noteNodeId(name, member.tags['id'] ?? '')
    const release = member && releaseName(registry.state, member)
    if (release) await registry.write(release)
    if (!isAlive) this.#returning.forget(name)
    const review = isAlive
      ? this.#returning.review(member, () => this.#onReturn(member, isNewProcess))
      : undefined
    if (review?.returns === 'not-yet') return
    if (member && review) {
      // The marks come first, or the node's return would give their instances traffic.
      const isMarked = await this.#mark(member, review.unconfirmed)
      if (!isMarked) return this.#retryLater(name)
      // A confirmation may have been lost with an earlier leader, or have come before gossip knew its process.
      if (review.unconfirmed.length > 0 && (pass.isFull || isNewProcess)) this.#requestSync(member)
    }
    const isReaped = this.#reaped.delete(name)
    if (!member && !isReaped && pass.isStarting()) return
    if (!member && !isReaped && this.#isExpected(name)) return this.#retryLater(name)
    const gone = isReaped || clock.nowMs() >= this.#informedSinceMs + fullPassMs
    const command = member
      ? catalogCommand(registry.state, member)
      : absentCommand(registry.state, name, gone, { isLost: !isReaped })
    if (!command) return
    if (!isAlive) registry.agentSync.voidTicket(name)
    const { result } = await registry.write(command).catch(quotaAsRefusal)
    if ('refused' in result)
      log.warn('the catalog rejected a member', { member: name, reason: result.refused })
    else {
      // After a restore, gossip may not know a node yet. It becomes critical, and is removed only later.
      const status = member?.status ?? (gone ? 'reaped' : 'absent')
      log.info('updated a member in the catalog', { member: name, status })
      if (member && review?.returns !== 'with-sync') {
        // A new address or ID is written with the metadata that was stored. If the agent's own write was just
        // ahead in the log, that is undone, and only another sync repairs it.
        const mayHaveUndone = command.type === 'register' && !command.skipNodeUpdate
        if (isNewProcess && !mayHaveUndone) this.#starting.expectSync(member)
        else this.#requestSync(member)
      }
      if (twin) this.#displaced.add(twin.name)
    }
  }

  /** Nothing that happens to such a member may change the node. */
  #isNamesake(name: string, member: PoolMember | undefined): boolean {
    const { registry, log } = this.#parts
    const wasKnown = this.#namesakes.delete(name)
    if (!member) return false
    const agent = { id: member.tags['id'] ?? '', address: member.host }
    if (!isNameTaken(registry.state, name, agent)) return false
    this.#namesakes.add(name)
    if (!wasKnown && member.status === 'alive')
      log.warn(
        'an agent has the name of an external node, and stays out of the catalog; rename one of them',
        {
          member: name,
          address: agent.address,
        },
      )
    return true
  }

  /** False if a mark was refused, as when its instance has just been removed. */
  async #mark(member: PoolMember, unconfirmed: readonly string[]): Promise<boolean> {
    const { registry, log } = this.#parts
    const { namespace } = registry
    const { additions, removals } = markCommands(registry.state, member, { namespace, unconfirmed })
    for (const command of additions) {
      const { result } = await registry.write(command).catch(quotaAsRefusal)
      if (!('refused' in result)) continue
      log.warn('could not take instances out of service', { member: member.name, reason: result.refused })
      return false
    }
    await Promise.all(removals.map((command) => registry.write(command)))
    if (additions.length > 0)
      log.info('took instances out of service that their agent has not synced', { member: member.name })
    return true
  }

  /** The node stays failed until an inventory arrives, of a sync that began after gossip saw the agent again. */
  #onReturn(member: PoolMember, isNewProcess: boolean): void {
    const { agentSync } = this.#parts.registry
    const firstSync = isNewProcess ? agentSync.firstSyncOf(member.name) : undefined
    if (firstSync === 'confirming') return
    // A sync from before the return may be outdated.
    agentSync.voidTicket(member.name)
    if (firstSync === 'no-ticket') this.#starting.expectSync(member)
    else this.#requestSync(member)
  }

  #requestSync({ name, status, tags }: PoolMember): void {
    if (status === 'alive' && tags[releaseTag]) this.#syncRequests.add(name)
  }

  #postpone(name: string): void {
    this.#informedSinceMs = this.#parts.clock.nowMs()
    // This server's gossip pool has dropped the member for no good reason.
    this.#reaped.delete(name)
    this.#retryLater(name)
  }

  #retryLater(name: string): void {
    this.#postponed.add(name)
    this.#cancelRetry ??= this.#parts.clock.after(postponeMs, () => {
      this.#cancelRetry = undefined
      for (const each of this.#postponed) this.#pending.add(each)
      this.#postponed.clear()
      this.#wake()
    })
  }

  /** Another live member under whose name the catalog has this member's node ID. */
  #duplicateInCatalog({ name, status, tags: { id = '' } }: PoolMember): PoolMember | undefined {
    const holder = this.#parts.registry.state.catalog.nodeById(id)?.name.toLowerCase()
    if (holder === undefined || holder === name.toLowerCase()) return undefined
    const twin = status === 'alive' || status === 'leaving' ? this.#members.get(holder) : undefined
    return twin?.status === 'alive' && twin.tags['id'] === id ? twin : undefined
  }

  /** Lost servers do not come back. */
  #isExpected(name: string): boolean {
    const { registry, expectsAgents } = this.#parts
    return expectsAgents?.() === true && !registry.state.catalog.service(name, 'consul')
  }

  /** A failed server that was removed from the group counts as left. */
  #isGivenUp(member: PoolMember): boolean {
    const { raft, autopilot } = this.#parts
    const server = serverOf(member)
    if (server?.status !== 'failed') return false
    if (!autopilot.settings.cleanupDeadServers && server.stopping !== 'leaves') return false
    return !raft.status().configuration.servers.some(({ id }) => id === server.id)
  }
}
