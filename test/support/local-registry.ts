import { hash } from 'node:crypto'
import { testNamespace } from './test-namespace.ts'
import { creation } from '../namespaces/log.ts'
import type { Namespaces } from '../../src/ports/namespaces.ts'
import { Stores } from '../../src/state/namespaces/stores.ts'
import type { NodeCondition } from '../../src/ports/conditions.ts'
import type { UserEvent } from '../../src/ports/events.ts'
import type { GroupHealth, GroupOperator, RaftView, TimelineEntry } from '../../src/ports/operator.ts'
import type { Consistency, KeyedPool, Registry, Restored, StateSnapshot } from '../../src/ports/registry.ts'
import { type ApiHandler, type ApiReply, type ApiRequest, replyOf } from '../../src/ports/request.ts'
import { floorLevel } from '../../src/domain/format-level.ts'
import { Listeners } from '../../src/base/listeners.ts'
import { failure } from '../../src/base/failure.ts'
import {
  type Author,
  type Command,
  type CommandResult,
  type NodeCoordinate,
  type SessionRecord,
} from '../../src/state/index.ts'
import { silentMetrics } from '../../src/domain/metrics.ts'
import { ConditionReports } from '../../src/server/conditions/reports.ts'
import { ManualClock } from './manual-clock.ts'
import { newStore } from './new-store.ts'
import { SyncTickets } from '../../src/server/leader/sync-tickets.ts'
import type { RaftStatus } from '../../src/raft/index.ts'

export function soleLeader(term = () => 1) {
  const status = () => ({ role: 'leader', term: term(), lastIndex: 0 }) as RaftStatus
  return { status, readBarrier: async () => {}, waitApplied: async () => {} }
}

const ofRoot = /format-level|access|coordinates|namespace/

/** It is created at index 1, which the empty answers of `default` have too. */
function newNamespace(stores: Stores, name: string) {
  stores.apply(1, creation(name))
  return stores.storeOrEmpty(name)
}

/** A registry of one server without a log: commands are applied as they come. */
export class LocalRegistry implements Registry {
  readonly namespace: string = 'default'
  readonly datacenter = 'dc1'
  /** Servers of other datacenters, the nearest first. */
  readonly others = new Map<string, ApiHandler>()
  /** Other servers of this datacenter. */
  otherServers: readonly ApiHandler[] = []
  /** Those of them that did not answer lately. */
  readonly silent = new Set<string>()
  readonly stores = new Stores(newStore())
  readonly state = testNamespace === undefined ? this.stores.root : newNamespace(this.stores, testNamespace)
  readonly namespaces: Namespaces = {
    root: this,
    others: () => new Map(),
    onChange: () => () => {},
    usageOf: () => undefined,
  }
  /** The modes in which reads asked for leave. */
  readonly barriers: Consistency[] = []
  /** What the next reads have to wait for. */
  barrier: Promise<void> | undefined
  knownLeader = true
  lastContactMs = 0
  raftEvents: readonly TimelineEntry[] = []
  index = 10
  /** What operators asked for, in words. */
  readonly asked: string[] = []
  health: GroupHealth = { healthy: true, failureTolerance: 0, servers: [] }
  readonly operator: GroupOperator = {
    health: () => this.health,
    removePeer: async (id) => void this.asked.push(`remove ${id}`),
    transferLeadership: async (to) => void this.asked.push(`transfer to ${to}`),
  }

  /** Gossip knows no agents, so tickets need a token. */
  readonly agentSync: SyncTickets = new SyncTickets(
    { raft: soleLeader(), registry: this, member: () => undefined },
    0,
  )

  /** Handlers and leaders never see a level below the floor. A lower one lets a test `apply` old data, and then raise it. */
  constructor(level = floorLevel) {
    this.stores.apply(2, { type: 'raise-format-level', level })
    this.stores.flush()
  }

  /** Those that answer, by name. */
  pools: readonly KeyedPool[] = []

  datacenters(): readonly string[] {
    return [this.datacenter, ...this.others.keys()]
  }

  missingDatacenters(): readonly string[] {
    return []
  }

  inDatacenter(name: string, request: ApiRequest): Promise<ApiReply> {
    return this.others.get(name)?.(request) ?? Promise.resolve(replyOf(failure('dc.unknown')))
  }

  async fromOtherServers(request: ApiRequest): Promise<readonly ApiReply[]> {
    return Promise.all(this.otherServers.map((handler) => handler(request)))
  }

  isUnreachable(datacenter: string): boolean {
    return this.silent.has(datacenter)
  }

  /** Events that were fired, and coordinates that wait to be written. */
  readonly fired: UserEvent[] = []
  readonly noted: NodeCoordinate[] = []

  fireEvent(event: UserEvent): void {
    this.fired.push(event)
  }

  /** The nodes of `noteForeignChange`. */
  readonly foreignChanges: string[] = []

  noteForeignChange(node: string): void {
    this.foreignChanges.push(node)
  }

  updateCoordinate(update: NodeCoordinate): void {
    this.noted.push(update)
  }

  serverCoordinates(): readonly (NodeCoordinate & { readonly datacenter: string })[] {
    return this.noted.map((update) => ({ ...update, datacenter: 'dc1' }))
  }

  keyedPools(): readonly KeyedPool[] {
    return this.pools
  }

  isCaughtUp(): boolean {
    return true
  }

  currentConditions: readonly NodeCondition[] = []
  reportedConditions = new ConditionReports({ clock: new ManualClock(), metrics: silentMetrics })

  conditions(): readonly NodeCondition[] {
    return this.currentConditions
  }

  readBarrier(mode: Consistency): Promise<void> | undefined {
    this.barriers.push(mode)
    return mode === 'stale' ? undefined : this.barrier
  }

  /** To be notified when this server has stopped following its leader. */
  readonly outdated = new Listeners()

  onOutdated(run: () => void): () => void {
    return this.outdated.add(run)
  }

  contact(): { readonly knownLeader: boolean; readonly lastContactMs: number } {
    return { knownLeader: this.knownLeader, lastContactMs: this.lastContactMs }
  }

  async write(
    command: Command,
    author?: Author,
  ): Promise<{ readonly index: number; readonly result: CommandResult }> {
    return this.apply(command, author)
  }

  apply(command: Command, author?: Author): { readonly index: number; readonly result: CommandResult } {
    // Each entry is a second younger than the one before.
    const writtenAt = this.state.versionLimits.perKey > 0 ? 1_700_000_000 + this.index : undefined
    const envelope = ofRoot.test(command.type) ? undefined : this.state.envelope
    const result = this.stores.apply(++this.index, command, writtenAt, author, envelope)
    this.stores.flush()
    return { index: this.index, result }
  }

  async renewSession(id: string): Promise<SessionRecord | undefined> {
    this.asked.push(`renew ${id}`)
    return this.state.session(id).run().value
  }

  timeline(): readonly TimelineEntry[] {
    return this.raftEvents
  }

  isClockTrusted(): boolean {
    return true
  }

  nowMs(): number {
    return 0
  }

  newId(): string {
    return '00000000-0000-4000-8000-000000000000'
  }

  hashOf(text: string): string {
    return hash('sha256', text, 'base64')
  }

  snapshot(): StateSnapshot {
    return { index: this.index, term: 1, content: this.state.snapshot() }
  }

  async restore(content: AsyncIterable<Buffer>): Promise<Restored> {
    const restoring = this.state.restore()
    for await (const chunk of content) restoring.add(chunk)
    restoring.finish((this.index += 1))
    return { index: this.index }
  }

  raft(): RaftView {
    const server = {
      id: 'id-1',
      node: 'n1',
      address: '127.0.0.1:8300',
      leader: true,
      voter: true,
      lastIndex: this.index,
    }
    return { leaderAddress: server.address, index: 3, servers: [server] }
  }
}
