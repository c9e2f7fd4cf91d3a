/** The replicated registry, as API handlers see it. */
import type { Author } from '../state/author.ts'
import type { KeyReport, KeyTask } from '../domain/gossip-key.ts'
import type { Command, CommandResult } from '../state/commands/command.ts'
import type {} from '../state/snapshot/losses.ts'
import type { StateReader } from '../state/reader.ts'
import type { NodeCoordinate, SessionRecord } from '../state/records.ts'
import type { NodeCondition, ReportedConditions } from './conditions.ts'
import type { UserEvent } from './events.ts'
import type { GroupOperator, RaftView, TimelineEntry } from './operator.ts'
import type { ApiReply, ApiRequest } from './request.ts'
import type { Stamping } from './stamp.ts'
import type { AgentSync } from './agent-sync.ts'

export type Consistency = 'default' | 'consistent' | 'stale'

/** Handlers that use it run on servers only, and writes only on the leader. */
export interface Registry extends RegistryReader, RegistryWriter, OtherServers, RegistryOperator {}

/** All that a read needs. */
export interface RegistryReader {
  readonly datacenter: string
  readonly namespace: string
  readonly state: StateReader
  /** False while `state` lacks what this server should know. What is missing then is unknown, not absent. */
  isCaughtUp(): boolean
  /**
   * Resolves when `state` is current enough for this mode, or returns undefined if it
   * already is. Rejects with `raft.no-leader`.
   */
  readBarrier(mode: Consistency): Promise<void> | undefined
  /**
   * Calls `run` every few seconds while the state is staler than an election would explain, with or without a leader. Changes may not
   * arrive then. The returned function removes the listener.
   */
  onOutdated(run: () => void): () => void
  /** For the headers `X-Consul-KnownLeader` and `X-Consul-LastContact`, which is the age of the state. */
  contact(): { readonly knownLeader: boolean; readonly lastContactMs: number }
}

export interface WriteOptions extends Stamping {
  /** Runs in the same turn as the proposal, and prevents it by throwing. */
  readonly fence?: () => void
}

/** Changes the registry. */
export interface RegistryWriter {
  readonly agentSync: AgentSync
  /** Leader only: replicates and applies the command. Rejects with a `raft.…` failure. Key versions name the `author`. */
  write(
    command: Command,
    author?: Author,
    options?: WriteOptions,
  ): Promise<{ readonly index: number; readonly result: CommandResult }>
  /** Leader only: restarts the TTL of a session. Resolves with undefined if the session has ended. */
  renewSession(id: string): Promise<SessionRecord | undefined>
  /** Leader only. Coordinates are written in batches, after a short time. See `keptCoordinateHeader`. */
  updateCoordinate(update: NodeCoordinate, options?: { readonly isKept: boolean }): void
  /** Leader only: someone other than the node's agent has changed or removed its entries. The node's agent, if any, is notified. */
  noteForeignChange(node: string): void
  /** Wall-clock milliseconds, which are added to commands before they are proposed. */
  nowMs(): number
  /** False while `nowMs` may be far from the other servers' time. Nothing may then be deleted based on it: see `Lifetimes`. */
  isClockTrusted(): boolean
  /** Returns a random UUID, to add to a command before it is proposed. */
  newId(): string
  /** Returns the SHA-256 in base64, to add to a command before it is proposed: for tokens and their secrets, policies and roles. */
  hashOf(text: string): string
}

/** Reaches the other servers, here and in other datacenters, and the agents behind them. */
export interface OtherServers {
  /** Returns all known datacenters: first this one, then the others by distance. */
  datacenters(): readonly string[]
  /** Returns the others that are known to exist, but of which no server is known. */
  missingDatacenters(): readonly string[]
  /** Sends the request to a server of that datacenter. */
  inDatacenter(name: string, request: ApiRequest): Promise<ApiReply>
  /** Whether none of the datacenter's servers responded recently. */
  isUnreachable(datacenter: string): boolean
  /** Returns the responses of all other reachable servers in this datacenter. */
  fromOtherServers(request: ApiRequest): Promise<readonly ApiReply[]>
  /**
   * Returns the coordinates of the servers of all datacenters, which are separate from those of the nodes.
   */
  serverCoordinates(): readonly (NodeCoordinate & { readonly datacenter: string })[]
  /**
   * Sends an event to the agents of this datacenter. Works on all servers. Throws `gossip.event-too-long`.
   */
  fireEvent(event: UserEvent): void
}

/** For the endpoints of operators. */
export interface RegistryOperator {
  readonly operator: GroupOperator
  raft(): RaftView
  /** What is wrong with this server now. */
  conditions(): readonly NodeCondition[]
  readonly reportedConditions: ReportedConditions
  /** The events of the Raft group in the last hour, as this server saw them. Oldest first. */
  timeline(): readonly TimelineEntry[]
  /** Returns the gossip pools of this server. There are none until they are open. */
  keyedPools(): readonly KeyedPool[]
  /** Returns the whole current state. */
  snapshot(): StateSnapshot
  /**
   * Leader only: replaces the state on all servers atomically with the content of a snapshot, which may come from any cluster, or changes
   * nothing. Resolves with the log index of the change, and with what the cluster's format level could not store.
   */
  restore(content: AsyncIterable<Buffer>, options?: RestoreOptions): Promise<Restored>
}

export interface RestoreOptions {
  readonly author?: Author | undefined
  /** Allows the removal of namespaces that the snapshot lacks. */
  readonly force?: boolean
  /** The namespaces that the caller named. A snapshot that has one of them is refused. */
  readonly named?: readonly string[]
  /** Properties that the cluster gets in the same step, unless it has them. */
  readonly metadata?: Readonly<Record<string, string>>
}

export interface Restored {
  readonly index: number
}

/** A gossip pool, for `/v1/operator/keyring`. */
export interface KeyedPool {
  /** Whether this is the pool that connects the servers of all datacenters. */
  readonly wan: boolean
  readonly datacenter: string
  manageKeys(task: KeyTask): Promise<KeyReport>
  /** The keys that must not leave this server, each with its fingerprint. */
  withheldKeys(): ReadonlyMap<string, string>
}

export interface StateSnapshot {
  /** Index of the newest log entry in the snapshot. */
  readonly index: number
  readonly term: number
  /** Can be iterated more than once. */
  readonly content: Iterable<Buffer>
  /** Those that it has besides `default`. */
  readonly namespaces?: readonly string[]
}
