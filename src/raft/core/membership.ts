import { invariant } from '../../base/invariant.ts'
import {
  EntryType,
  type Configuration,
  type CoreStart,
  type LogIndex,
  type Server,
  type ServerId,
  type SnapshotMeta,
} from './types.ts'
import { compareText } from '../../base/order.ts'

/** Encodes a configuration entry. The same servers give the same bytes, in whatever order they are listed. */
export function encodeConfiguration(configuration: Configuration): Buffer {
  const servers = configuration.servers
    .map(({ id, address, voter }) => ({ id, address, voter }))
    .sort((a, b) => compareText(a.id, b.id))
  return Buffer.from(JSON.stringify({ servers }))
}

/** Returns undefined if the bytes are not a configuration. */
export function decodeConfiguration(data: Buffer): Configuration | undefined {
  let value: unknown
  try {
    value = JSON.parse(data.toString('utf8'))
  } catch {
    return undefined // not JSON, hence not a configuration
  }
  const servers = (value as Partial<Configuration> | null)?.servers
  if (!Array.isArray(servers) || !servers.every(isServer)) return undefined
  if (new Set(servers.map((server) => server.id)).size !== servers.length) return undefined
  return { servers }
}

function isServer(value: unknown): value is Server {
  const { id, address, voter } = (value ?? {}) as Partial<Server>
  return typeof id === 'string' && typeof address === 'string' && typeof voter === 'boolean'
}

/**
 * Majorities of the old and the new configuration overlap only if at most one server differs (thesis 4.1).
 */
export function isOneStep(from: Configuration, to: Configuration): boolean {
  const before = new Map(from.servers.map((server) => [server.id, server]))
  let changes = 0
  for (const server of to.servers) {
    const old = before.get(server.id)
    before.delete(server.id)
    if (old?.voter !== server.voter || old.address !== server.address) changes += 1
  }
  return changes + before.size <= 1 && to.servers.some((server) => server.voter)
}

interface Adopted {
  /** Index of its entry, or 0 if it is older than the log in memory. */
  readonly index: LogIndex
  readonly configuration: Configuration
}

/**
 * The configuration in force is the newest in the log, committed or not. The previous one is
 * kept because truncation can remove the newest. It can never remove two, since a leader appends
 * the second only after the first is committed.
 */
export class Membership {
  #current: Adopted
  #previous: Adopted
  #members: ReadonlySet<ServerId> = new Set()
  #voters: readonly ServerId[] = []

  constructor(start: Pick<CoreStart, 'configuration' | 'previousConfiguration' | 'tail'>) {
    const newest = start.tail.findLast((entry) => entry.type === EntryType.configuration)
    this.#previous = { index: 0, configuration: start.previousConfiguration }
    this.#current = { index: newest?.index ?? 0, configuration: start.configuration }
    this.#list()
  }

  get configuration(): Configuration {
    return this.#current.configuration
  }

  /** Index of the entry that holds the current configuration. */
  get index(): LogIndex {
    return this.#current.index
  }

  get voters(): readonly ServerId[] {
    return this.#voters
  }

  includes(id: ServerId): boolean {
    return this.#members.has(id)
  }

  /**
   * Voters may campaign. So may a server that the newest entry demotes or removes, until that is committed:
   * it may be the only one that has the entry (thesis 4.2.2).
   */
  canCampaign(id: ServerId, commit: LogIndex): boolean {
    const isLeaving = this.#current.index > commit && isVoterOf(this.#previous.configuration, id)
    return isLeaving || this.#voters.includes(id)
  }

  adopt(index: LogIndex, configuration: Configuration): void {
    const had = this.#current.index
    invariant(index > had, 'configurations are adopted in log order', { index, had })
    this.#previous = this.#current
    this.#current = { index, configuration }
    this.#list()
  }

  /** A snapshot replaced the log. Its configuration is committed. */
  install({ configurationIndex: index, configuration }: SnapshotMeta): void {
    this.#current = this.#previous = { index, configuration }
    this.#list()
  }

  /** The log lost its entries from this index on. */
  rollBack(from: LogIndex): void {
    if (this.#current.index < from) return
    invariant(this.#previous.index < from, 'at most one configuration is uncommitted', { from })
    this.#current = this.#previous
    this.#list()
  }

  #list(): void {
    const { servers } = this.#current.configuration
    this.#members = new Set(servers.map((server) => server.id))
    this.#voters = servers.filter((server) => server.voter).map((server) => server.id)
  }
}

function isVoterOf({ servers }: Configuration, id: ServerId): boolean {
  return servers.some((server) => server.id === id && server.voter)
}

export function isOnlyVoter(configuration: Configuration, id: ServerId): boolean {
  return isVoterOf(configuration, id) && configuration.servers.every((each) => each.id === id || !each.voter)
}
