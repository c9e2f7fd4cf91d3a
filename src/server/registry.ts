/** The replicated registry, as a server provides it to its HTTP handlers. */
import { hash, randomUUID } from 'node:crypto'
import { defaultNamespace } from '../domain/namespace.ts'
import { adoptionOfAll } from '../state/namespaces/adoption.ts'
import type { Stores } from '../state/namespaces/stores.ts'
import type { Clock } from '../base/clock.ts'
import { Listeners } from '../base/listeners.ts'
import { failure } from '../base/failure.ts'
import type { Meter } from '../domain/metrics.ts'
import type { RaftServer } from '../raft/index.ts'
import {
  type Command,
  type CommandResult,
  type Adoption,
  type NodeCoordinate,
  type SessionRecord,
  type StateStore,
} from '../state/index.ts'
import { withTimeout } from './with-timeout.ts'
import type { Network } from '../agent/network.ts'
import type { Pools } from '../agent/membership/pools.ts'
import type { NodeCondition } from '../ports/conditions.ts'
import type { UserEvent } from '../ports/events.ts'
import type { GroupOperator, RaftView, TimelineEntry } from '../ports/operator.ts'
import type {
  Consistency,
  KeyedPool,
  Registry,
  Restored,
  RestoreOptions,
  StateSnapshot,
  WriteOptions,
} from '../ports/registry.ts'
import type { ApiReply, ApiRequest } from '../ports/request.ts'
import type { ClassifiedRequest } from '../ports/route.ts'
import { unknownAgeMs } from '../ports/scope.ts'
import type { Tools } from '../ports/tools.ts'
import type { ServerMember } from '../agent/membership/tags.ts'
import type { Resources } from '../agent/telemetry/resources.ts'
import { writeTimes } from '../agent/telemetry/registry.ts'
import { fireEvent } from '../agent/membership/user-events.ts'
import { ConditionReports } from './conditions/reports.ts'
import { CoordinateBatches } from './leader/coordinate-batches.ts'
import type { DatacenterRouter } from './datacenter-router.ts'
import { AgeMonitor } from './raft-group/age-monitor.ts'
import { emptyCommand } from '../state/commands/command.ts'
import type { Author } from '../state/author.ts'
import { entryOf } from './machine.ts'
import { StateQuota, type StateQuotaParts } from './quota/state-quota.ts'
import type { RaftGroup } from './group.ts'
import { SessionKeeper } from './leader/session-keeper.ts'
import { unchangedAt } from './unchanged.ts'
import { StartRounds } from './leader/start-rounds.ts'
import { SyncTickets } from './leader/sync-tickets.ts'

/** How long a restore waits for the one before. The HTTP API closes connections that stall for a minute. */
const restoreMsMax = 30_000

export interface RegistryParts {
  /** This server's node ID. */
  readonly nodeId: string
  readonly limits: StateQuotaParts['limits']
  readonly tools: Pick<Tools, 'clock' | 'log' | 'metrics'>
  readonly network: Pick<Network, 'link' | 'servers' | 'datacenters'>
  readonly resources: Resources
  readonly group: RaftGroup
  readonly state: StateStore
  readonly stores: Stores
  readonly router: DatacenterRouter
  readonly isCaughtUp: () => boolean
  readonly classify: (request: ApiRequest) => ClassifiedRequest
  /** Resolves when the gossip pools are open. */
  readonly pools: Promise<Pools>
}

export interface RegistrySettings {
  /** How long a read waits for a leader (`rpc_hold_timeout`). */
  readonly holdMs: number
  readonly raftMultiplier: number
  readonly nodeName: string
}

export class ServerRegistry implements Registry {
  readonly datacenter: string
  readonly namespace: string = defaultNamespace
  readonly state: StateStore
  readonly operator: GroupOperator
  readonly quota: StateQuota
  readonly sessions: SessionKeeper
  readonly agentSync: SyncTickets
  readonly startRounds: StartRounds
  readonly age: AgeMonitor
  readonly reportedConditions: ConditionReports
  readonly foreignChanges = new Listeners<[node: string]>()
  /** On the leader. A restore covers all namespaces, so they share this. */
  readonly runningRestores: Set<Adoption>
  readonly #parts: RegistryParts
  readonly #raft: RaftServer
  readonly #clock: Clock
  readonly #holdMs: number
  readonly #nodeName: string
  readonly #proposed: Meter
  readonly #commitTime: Meter
  readonly #written: ReturnType<typeof writeTimes>
  readonly #coordinates: CoordinateBatches
  #pools: Pools | undefined
  /** Resolves when the last restore is over. */
  #restored: Promise<unknown> = Promise.resolve()

  /** `given` replaces the parts that a server has only once. */
  constructor(
    parts: RegistryParts,
    settings: RegistrySettings,
    given?: Pick<ServerRegistry, 'quota' | 'age' | 'reportedConditions' | 'runningRestores' | 'startRounds'>,
  ) {
    const { nodeId, limits, state, stores } = parts
    const { clock, log, metrics } = parts.tools
    const { servers, datacenters } = parts.network
    const { raft, autopilot } = parts.group
    const { disk } = parts.resources
    this.#parts = parts
    this.#raft = raft
    this.#clock = clock
    this.state = state
    this.operator = autopilot
    this.quota =
      given?.quota ??
      new StateQuota({ raft, state, stores, servers, nodeId, limits, disk, clock, log, metrics })
    this.sessions = new SessionKeeper({ raft, state, clock })
    this.startRounds = given?.startRounds ?? new StartRounds(clock)
    this.agentSync = new SyncTickets(
      {
        raft,
        registry: this,
        member: (name) => this.#pools?.lan.member(name),
        startRounds: this.startRounds,
        log,
        isOutsideDefault: state !== stores.root,
        namespacesOf: (node, agent) => (state === stores.root ? stores.withAgent(node, agent) : []),
      },
      settings.holdMs,
    )
    this.reportedConditions = given?.reportedConditions ?? new ConditionReports({ clock, metrics })
    this.runningRestores = given?.runningRestores ?? new Set()
    this.datacenter = datacenters.here
    this.#holdMs = settings.holdMs
    this.#nodeName = settings.nodeName
    this.#proposed = metrics.meter('raft.apply')
    this.#commitTime = metrics.meter('raft.commitTime')
    this.#written = writeTimes(metrics, this.state.schema)
    this.age = given?.age ?? new AgeMonitor({ raft, clock }, settings)
    this.#coordinates = new CoordinateBatches({ clock, state, write: (command) => this.write(command) })
    void parts.pools.then((pools) => (this.#pools = pools))
  }

  stop(): void {
    this.#coordinates.stop()
    this.age.stop()
    this.quota.stop()
  }

  datacenters(): readonly string[] {
    return this.#parts.network.datacenters.names()
  }

  missingDatacenters(): readonly string[] {
    const { datacenters } = this.#parts.network
    if (datacenters.isOpening) throw failure('raft.no-leader')
    return datacenters.missing()
  }

  inDatacenter(name: string, request: ApiRequest): Promise<ApiReply> {
    const { router, classify } = this.#parts
    return router.send(name, classify(request))
  }

  async fromOtherServers(request: ApiRequest): Promise<readonly ApiReply[]> {
    const { nodeId, classify } = this.#parts
    const { servers, link } = this.#parts.network
    const others = servers.alive().filter(({ id }) => id !== nodeId)
    const ask = ({ address }: ServerMember): Promise<ApiReply> =>
      withTimeout((asked) => link.request(address, asked), classify(request), {
        clock: this.#clock,
        limitMs: this.#holdMs,
      })
    const asked = await Promise.allSettled(others.map(ask))
    return asked.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []))
  }

  isUnreachable(datacenter: string): boolean {
    return this.#parts.router.isUnreachable(datacenter)
  }

  fireEvent(event: UserEvent): void {
    if (!this.#pools) throw failure('link.busy', { reason: 'this server is still starting' })
    fireEvent(this.#pools.lan, event)
  }

  serverCoordinates(): readonly (NodeCoordinate & { readonly datacenter: string })[] {
    return this.#parts.network.datacenters.coordinates()
  }

  noteForeignChange(node: string): void {
    this.foreignChanges.notify(node)
  }

  updateCoordinate(update: NodeCoordinate, options?: { readonly isKept: boolean }): void {
    this.#coordinates.note(update, options)
  }

  keyedPools(): readonly KeyedPool[] {
    if (!this.#pools) return []
    const { lan, wan } = this.#pools
    const { datacenter } = this
    return [...(wan ? [{ pool: wan, wan: true }] : []), { pool: lan, wan: false }].map((each) => ({
      wan: each.wan,
      datacenter,
      manageKeys: (task) => each.pool.manageKeys(task),
      withheldKeys: () => each.pool.withheldKeys(),
    }))
  }

  isCaughtUp(): boolean {
    return this.#parts.isCaughtUp()
  }

  /**
   * Both linearizable modes work the same way: each server gets the read index and serves from its own state. `stale` serves from the
   * local state, however old.
   */
  readBarrier(mode: Consistency): Promise<void> | undefined {
    return mode === 'stale' ? undefined : this.#raft.readBarrier(this.#holdMs)
  }

  onOutdated(run: () => void): () => void {
    return this.age.onOutdated(run)
  }

  contact(): { readonly knownLeader: boolean; readonly lastContactMs: number } {
    const { leader, sinceLeaderMs } = this.#raft.status()
    return { knownLeader: leader !== undefined, lastContactMs: Math.round(sinceLeaderMs ?? unknownAgeMs) }
  }

  async write(
    command: Command,
    author?: Author,
    { guard, recordId = '', fence }: WriteOptions = {},
  ): Promise<{ readonly index: number; readonly result: CommandResult }> {
    const { raft, levels } = this.#parts.group
    const { state } = this
    const clock = this.#clock
    const beganMs = clock.nowMs()
    fence?.()
    levels.require(state.schema.levelOf(command.type))
    const unchanged = guard?.needsEntry ? undefined : unchangedAt({ raft, state }, command, this.#holdMs)
    const at = unchanged && (await unchanged)
    if (at !== undefined) return { index: at, result: { done: true } }
    const append = (key?: string, content?: 'empty'): ReturnType<RaftServer['propose']> =>
      raft.propose(
        entryOf(
          content ? emptyCommand : command,
          state,
          author,
          key === undefined ? undefined : { key, recordId },
        ),
      )
    const { index, result } = await this.quota.admit(command, () => {
      fence?.()
      if (this.runningRestores.size > 0) refuseDuringRestore(state, command)
      return guard ? guard.propose(append) : append()
    })
    this.#proposed.add(1)
    const tookMs = clock.nowMs() - beganMs
    this.#commitTime.add(tookMs)
    this.#written(command.type, tookMs)
    return { index, result: result as CommandResult }
  }

  /** Only a confirmed leader may report that a session is still valid. */
  async renewSession(id: string): Promise<SessionRecord | undefined> {
    await this.readBarrier('consistent')
    return this.sessions.renew(id)
  }

  nowMs(): number {
    return Date.now()
  }

  isClockTrusted(): boolean {
    return this.#parts.group.clocks.isTrusted
  }

  newId(): string {
    return randomUUID()
  }

  hashOf(text: string): string {
    return hash('sha256', text, 'base64')
  }

  snapshot(): StateSnapshot {
    const { stores } = this.#parts
    const { applied, term } = this.#raft.status()
    return { index: applied, term, content: stores.snapshot(), namespaces: [...stores.others.keys()] }
  }

  /**
   * An agent that loses the server it used sends its restore again, while the first one may still run here. Raft would reject the
   * second.
   */
  async restore(
    content: AsyncIterable<Buffer>,
    { metadata, author, force, named }: RestoreOptions = {},
  ): Promise<Restored> {
    const raft = this.#raft
    await new Promise<void>((resolve) => {
      const stopWaiting = this.#clock.after(restoreMsMax, resolve)
      void this.#restored.then(() => {
        stopWaiting()
        resolve()
      })
    })
    const restore = { time: Math.floor(this.nowMs() / 1_000), author }
    const adoption = adoptionOfAll(this.#parts.stores, raft.status().applied, {
      force,
      named,
      metadata: { ...metadata, restored: '1' },
      restore,
    })
    const restored = raft.restoreSnapshot(adopt(content, adoption, this.quota))
    this.runningRestores.add(adoption)
    const forget = (): void => void this.runningRestores.delete(adoption)
    this.#restored = restored.then(forget, forget)
    return { index: await restored }
  }

  conditions(): readonly NodeCondition[] {
    return this.#parts.resources.conditions
      .current()
      .map((condition) => ({ ...condition, node: this.#nodeName }))
  }

  timeline(): readonly TimelineEntry[] {
    return this.#parts.group.timeline.entries()
  }

  raft(): RaftView {
    const { servers } = this.#parts.network
    const { agreement } = this.#parts.group
    const { configuration, leader: elected, commit, lastIndex, id: self } = this.#raft.status()
    const leader = agreement.yields ? undefined : elected
    const replicas = this.#raft.replicas()
    const leading = configuration.servers.find(({ id }) => id === leader)
    return {
      leaderAddress: leading ? servers.addressOf(leading.id, leading.address) : '',
      index: commit,
      servers: configuration.servers.map(({ id, address, voter }) => ({
        id,
        node: servers.nameOf(id) ?? '(unknown)',
        address: servers.addressOf(id, address),
        leader: id === leader,
        voter,
        lastIndex: id === self ? lastIndex : replicas.get(id)?.lastIndex,
      })),
    }
  }
}

function refuseDuringRestore(state: StateStore, command: Command): void {
  for (const table of state.schema.tables)
    if (table.conflictsWithRestore?.(command, state.table(table).rows().size))
      throw failure('api.busy', { reason: 'a restore is running, and would undo this change' })
}

async function* adopt(
  content: AsyncIterable<Buffer>,
  adoption: Adoption,
  quota: StateQuota,
): AsyncGenerator<Buffer> {
  for await (const chunk of content) {
    const adopted = adoption.add(chunk)
    quota.admitRestore(adoption.recordBytes())
    yield* adopted
  }
  adoption.end()
}
