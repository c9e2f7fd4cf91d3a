/** Keeps the catalog consistent with gossip. `catalog-member.ts` decides what must change for one member. */
import type { Clock } from '../../base/clock.ts'
import { isFailure } from '../../base/failure.ts'
import type { Listeners } from '../../base/listeners.ts'
import type { Logger } from '../../base/logger.ts'
import { TimeSlice } from '../../base/steps.ts'
import { stopAll, type Stop } from '../../base/stop.ts'
import type { GossipPool, MemberEvent, PoolMember } from '../../gossip/index.ts'
import type { Registry } from '../../ports/registry.ts'
import type { RaftServer } from '../../raft/index.ts'
import { levelOf } from '../../state/commands/core-commands.ts'
import type { Command, CommandResult } from '../../state/index.ts'
import { AgentQueries, syncQuery } from '../../agent/membership/sync-requests.ts'
import { releaseTag, serverOf } from '../../agent/membership/tags.ts'
import type { Autopilot } from '../raft-group/autopilot.ts'
import { absentCommand, catalogCommand, releaseName, serfHealth } from './catalog-member.ts'
import { isFounded } from './founding.ts'
import { fullPassMs, type Job, type Pass } from './passes.ts'
import { ReturningNodes } from './returning-nodes.ts'

interface ReconcilerParts {
  readonly raft: Pick<RaftServer, 'status'>
  readonly registry: Pick<Registry, 'state' | 'write'> & {
    readonly foreignChanges: Listeners<[node: string]>
  }
  readonly autopilot: Pick<Autopilot, 'settings'>
  readonly pool: GossipPool
  /** True while client agents are still finding the servers of a cluster that was set up again. */
  readonly expectsAgents?: () => boolean
  /** While gossip is unreliable, no node is marked as failed or removed for being unknown. */
  readonly isGossipReliable?: () => boolean
  readonly clock: Clock
  readonly log: Logger
}

const postponeMs = 2_000
/** For a minute after a node returns, the history treats a removal without a cause as a lost instance. */
const returnedMs = 70_000

/** Lives for one leader term. It notifies each agent whose node it has brought back, or whose entries others have changed. */
export class CatalogReconciler implements Job {
  readonly purpose = 'update the catalog'
  readonly #parts: ReconcilerParts
  /** Since when this server has been the leader with reliable gossip. */
  #informedSinceMs: number
  /**
   * Members known from gossip, by name in lower case. With thousands of members, a linear search for each would take
   * seconds per pass.
   */
  #members = new Map<string, PoolMember>()
  readonly #pending = new Set<string>()
  /** Members that gossip has removed permanently and that must be removed from the catalog. */
  readonly #reaped = new Set<string>()
  /** Members that have joined or changed since their last turn. */
  readonly #fresh = new Set<string>()
  /** Members that are alive, but whose node ID is registered in the catalog under another name. */
  readonly #displaced = new Set<string>()
  /** Members that seem to have failed or to be gone, while gossip cannot be relied on or agents are still expected. */
  readonly #postponed = new Set<string>()
  #cancelRetry: Stop | undefined
  #wake = (): void => {}
  readonly #syncRequests: AgentQueries
  readonly #returning: ReturningNodes

  constructor(parts: ReconcilerParts) {
    this.#parts = parts
    this.#informedSinceMs = parts.clock.nowMs()
    this.#syncRequests = new AgentQueries(parts, syncQuery)
    const onDue = (name: string): void => {
      this.#pending.add(name)
      this.#wake()
    }
    this.#returning = new ReturningNodes({ ...parts, state: () => parts.registry.state, onDue })
  }

  start(wake: () => void): Stop {
    this.#wake = wake
    const unwatch = this.#parts.registry.foreignChanges.add((node) => {
      const member = this.#members.get(node.toLowerCase())
      if (!member) return
      this.#requestSync(member)
      // The change may also have removed what the leader maintains.
      this.#pending.add(member.name)
      wake()
    })
    return stopAll([
      unwatch,
      () => this.#syncRequests.stop(),
      () => this.#returning.stop(),
      () => this.#cancelRetry?.(),
    ])
  }

  onMember({ kind, member }: MemberEvent): boolean {
    if (kind === 'reap') {
      this.#members.delete(member.name.toLowerCase())
      this.#reaped.add(member.name)
    } else {
      this.#members.set(member.name.toLowerCase(), member)
    }
    this.#pending.add(member.name)
    if (kind === 'join' || kind === 'update') this.#fresh.add(member.name)
    else for (const name of this.#displaced) this.#pending.add(name)
    return true
  }

  async run(pass: Pass): Promise<void> {
    const { registry, clock } = this.#parts
    // Clients treat a server in the catalog as a sign that the cluster is ready. Writing the initial records triggers another pass.
    if (!isFounded(registry.state)) return
    if (pass.isFull) this.#addAll()
    const slice = new TimeSlice(clock)
    // Includes members that are added during the loop.
    for (const name of this.#pending) {
      if (pass.isStopped()) return
      this.#pending.delete(name)
      await this.#reconcile(name, pass)
      if (slice.isUsedUp) await slice.renew()
    }
  }

  #addAll(): void {
    const { pool, registry } = this.#parts
    const members = pool.members()
    this.#members = new Map(members.map((member) => [member.name.toLowerCase(), member]))
    for (const { name } of members) this.#pending.add(name)
    for (const { id, node } of registry.state.checksInState('any').run().value) {
      if (id === serfHealth) this.#pending.add(node)
    }
  }

  async #reconcile(name: string, pass: Pass): Promise<void> {
    const { pool, registry, clock, log } = this.#parts
    const member = this.#members.get(name.toLowerCase())
    const isMissing = !member || member.status === 'failed'
    if (isMissing && this.#parts.isGossipReliable?.() === false) return this.#postpone(name)
    const twin = member && this.#duplicateInCatalog(member)
    const isFresh = this.#fresh.delete(name)
    // Gossip briefly shows both names of a renamed agent as alive, and each write of the other name removes the node.
    if (twin && !isFresh) return void this.#displaced.add(name)
    this.#displaced.delete(name)
    // When this server leaves, its successor writes that. Without a successor, the entries must still exist when it
    // returns.
    if (member?.status === 'left' && member.name === pool.self().name) return
    if (member && this.#isGivenUp(member)) return pool.forceLeave(name, false)
    const release = member && releaseName(registry.state, member)
    if (release) await registry.write(release)
    const isAlive = member?.status === 'alive' || member?.status === 'leaving'
    if (isAlive && !(await this.#confirm(member))) return
    const hasJustReturned = !isAlive && this.#returning.forget(member?.name ?? name) < returnedMs
    const isReaped = this.#reaped.delete(name)
    if (!member && !isReaped && pass.isStarting()) return
    if (!member && !isReaped && this.#isExpected(name)) return this.#retryLater(name)
    const gone = isReaped || clock.nowMs() >= this.#informedSinceMs + fullPassMs
    const command = member
      ? catalogCommand(registry.state, member)
      : absentCommand(registry.state, name, gone)
    if (!command) return
    const { result } = await registry
      .write(hasJustReturned ? this.#inOrder(command) : command)
      .catch(quotaAsRefusal)
    if ('refused' in result)
      log.warn('the catalog rejected a member', { member: name, reason: result.refused })
    else {
      // After a restore, gossip may not know a node yet. It becomes critical, and is removed only later.
      const status = member?.status ?? (gone ? 'reaped' : 'absent')
      log.info('updated a member in the catalog', { member: name, status })
      if (member) this.#requestSync(member)
      if (twin) this.#displaced.add(twin.name)
    }
  }

  /** False if the node must stay failed until its agent has answered. */
  async #confirm(member: PoolMember): Promise<boolean> {
    const { registry } = this.#parts
    const holder = registry.state.catalog.nodeRecord(member.name)
    if (holder?.id && holder.id !== member.tags['id']) this.#returning.noteReplaced(member.name)
    const commands = this.#returning.review(member)
    if (!commands?.length) return commands !== undefined
    await Promise.all(commands.map((command) => registry.write(command).catch(quotaAsRefusal)))
    this.#requestSync(member)
    return true
  }

  #inOrder(command: Command): Command {
    const hasCauses = this.#parts.registry.state.formatLevel >= levelOf('deregister-with-cause')
    if (command.type !== 'deregister' || !hasCauses) return command
    return { ...command, type: 'deregister-with-cause', ending: { cause: 'stopped', output: '' } }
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
    if (server?.status !== 'failed' || !autopilot.settings.cleanupDeadServers) return false
    return !raft.status().configuration.servers.some(({ id }) => id === server.id)
  }
}

/** A member that does not fit into the quota must not keep the leader from marking others as failed. The next full pass retries it. */
function quotaAsRefusal(error: unknown): { readonly result: CommandResult } {
  if (!isFailure(error, 'limits.state-quota')) throw error
  return { result: { refused: error.message } }
}
