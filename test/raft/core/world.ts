import { seededRandom } from '../../../src/base/random.ts'
import { decodeConfiguration, encodeConfiguration } from '../../../src/raft/core/membership.ts'
import {
  EntryType,
  type Configuration,
  type CoreSettings,
  type Effects,
  type Entry,
  type Fetch,
  type HardState,
  type Message,
  type Persist,
  type ProposeOutcome,
  type RaftCore,
  type ReadIndexAnswer,
  type ServerId,
  type SnapshotMeta,
} from '../../../src/raft/core/types.ts'
import { aCore, configurationOf, settings } from './a-core.ts'
import { describeMessage, describeWrite } from './describe.ts'

interface Disk {
  hard: HardState
  /** The entry before the log. Everything up to it was compacted. */
  before: { readonly index: number; readonly term: number }
  log: Entry[]
  snapshot: SnapshotMeta | undefined
  commit: number
  slow: boolean
  writing: Persist | undefined
}

interface Host {
  readonly reads: ReadIndexAnswer[]
  core: RaftCore
  readonly disk: Disk
  nowMs: number
  up: boolean
  reportedRole: string
  commit: number
}

interface Envelope {
  readonly from: ServerId
  readonly to: ServerId
  readonly message: Message
}

/**
 * Servers under full control of the test. Each has its own clock and a disk that can be slow, and the network
 * delivers one message at a time. `events` records what happens.
 */
export class World {
  readonly hosts = new Map<ServerId, Host>()
  readonly events: string[] = []
  /** Messages in flight, oldest first. */
  readonly #inFlight: Envelope[] = []
  readonly #settings: CoreSettings
  readonly #configuration: Configuration
  /** Snapshots arrive only when `finishSnapshot` is called. */
  slowSnapshots = false
  #finishSnapshot: (isAnswered: boolean) => void = () => {}
  #starts = 0
  #groups: readonly (readonly ServerId[])[] = []
  readonly #cannotSend = new Set<ServerId>()
  readonly #cannotReceive = new Set<ServerId>()

  constructor(servers: string, overrides: Partial<CoreSettings> = {}) {
    this.#settings = { ...settings, ...overrides }
    this.#configuration = configurationOf(servers)
    for (const { id } of this.#configuration.servers) this.add(id, this.#configuration)
  }

  /** Adds a server with an empty disk. Without a configuration, it waits for a leader to contact it. */
  add(id: ServerId, configuration: Configuration = { servers: [] }): void {
    const hard = { term: 0, votedFor: undefined }
    const before = { index: 0, term: 0 }
    const disk = { hard, before, log: [], snapshot: undefined, commit: 0, slow: false, writing: undefined }
    this.hosts.set(id, this.#start(id, disk, configuration))
  }

  core(id: ServerId): RaftCore {
    return this.#host(id).core
  }

  log(id: ServerId): readonly Entry[] {
    return this.#host(id).disk.log
  }

  get leader(): ServerId | undefined {
    const leaders = [...this.hosts].filter(([, { core, up }]) => up && core.status().role === 'leader')
    return leaders.toSorted(([, a], [, b]) => b.core.status().term - a.core.status().term)[0]?.[0]
  }

  /** Advances only this server's clock, in regular ticks. */
  pass(id: ServerId, ms: number): void {
    const host = this.#host(id)
    for (const endMs = host.nowMs + ms; host.nowMs < endMs;) {
      host.nowMs = Math.min(endMs, host.nowMs + 25)
      host.core.tick(host.nowMs)
      this.pump(id)
    }
  }

  /** Advances the clock in a single tick, as after a stall of the event loop. */
  stall(id: ServerId, ms: number): void {
    const host = this.#host(id)
    host.nowMs += ms
    host.core.tick(host.nowMs)
    this.pump(id)
  }

  /** Lets time pass on this server alone until it starts an election. */
  timeout(id: ServerId): void {
    const { core } = this.#host(id)
    const before = this.#inFlight.length
    const hasAsked = (): boolean =>
      this.#inFlight.slice(before).some(({ message }) => message.kind === 'vote')
    do this.pass(id, 25)
    while (!hasAsked() && core.status().role !== 'leader')
  }

  elect(id: ServerId): void {
    this.timeout(id)
    this.deliver()
  }

  propose(id: ServerId, text: string): ProposeOutcome {
    const outcome = this.core(id).propose(EntryType.command, Buffer.from(text))
    this.pump(id)
    return outcome
  }

  reconfigure(id: ServerId, servers: string): ProposeOutcome {
    const data = encodeConfiguration(configurationOf(servers))
    const outcome = this.core(id).propose(EntryType.configuration, data)
    this.pump(id)
    return outcome
  }

  transfer(id: ServerId, to: ServerId | undefined): boolean {
    const isBegun = this.core(id).transferLeadership(to)
    this.pump(id)
    return isBegun
  }

  read(id: ServerId, token: number): void {
    this.core(id).readIndex(token)
    this.pump(id)
  }

  send(from: ServerId, to: ServerId, message: Message): void {
    this.#inFlight.push({ from, to, message })
  }

  /** Delivers everything in flight and all messages that follow from it, except from or to `without`. */
  deliver(without: readonly ServerId[] = []): void {
    const kept: Envelope[] = []
    for (let envelope = this.#inFlight.shift(); envelope; envelope = this.#inFlight.shift()) {
      if (without.includes(envelope.to) || without.includes(envelope.from)) kept.push(envelope)
      else this.#arrive(envelope)
    }
    this.#inFlight.push(...kept)
  }

  deliverWithoutAppendsTo(id: ServerId): void {
    for (let envelope = this.#inFlight.shift(); envelope; envelope = this.#inFlight.shift()) {
      if (envelope.to !== id || envelope.message.kind !== 'append') this.#arrive(envelope)
    }
  }

  get inFlightCount(): number {
    return this.#inFlight.length
  }

  /** Delivers the message at this position. With `twice`, it also stays in flight. */
  deliverOne(at: number, twice = false): void {
    const envelope = twice ? this.#inFlight[at] : this.#inFlight.splice(at, 1)[0]
    if (envelope !== undefined) this.#arrive(envelope)
  }

  dropOne(at: number): void {
    this.#inFlight.splice(at, 1)
  }

  /** Delivers messages until an event contains this text. */
  deliverUntil(words: string): void {
    while (!this.events.some((line) => line.includes(words))) {
      const envelope = this.#inFlight.shift()
      if (envelope === undefined) throw new Error(`"${words}" never happened`)
      this.#arrive(envelope)
    }
  }

  /** Loses everything in flight. */
  drop(): void {
    this.#inFlight.length = 0
  }

  /** Messages pass only within a group. Without groups, they pass everywhere. */
  split(...groups: readonly (readonly ServerId[])[]): void {
    this.#groups = groups
  }

  /** Drops everything that this server sends. It still receives. */
  blockSending(id: ServerId): void {
    this.#cannotSend.add(id)
  }

  /** Drops everything sent to this server. It can still send. */
  blockReceiving(id: ServerId): void {
    this.#cannotReceive.add(id)
  }

  /** Breaks the streams between this server and the others, and loses what is in flight on them. */
  disconnect(id: ServerId, ...others: readonly ServerId[]): void {
    for (const other of others) {
      const ends = [id, other]
      const kept = this.#inFlight.filter(({ from, to }) => !ends.includes(from) || !ends.includes(to))
      this.#inFlight.splice(0, Infinity, ...kept)
      this.#losePeer(id, other)
      this.#losePeer(other, id)
    }
  }

  slowDisk(id: ServerId): void {
    this.#host(id).disk.slow = true
  }

  /** Completes the current write. The disk stays slow. */
  finishWrite(id: ServerId): void {
    const { disk } = this.#host(id)
    if (disk.writing !== undefined) this.#written(id, disk.writing)
    this.pump(id)
  }

  crash(id: ServerId): void {
    const host = this.#host(id)
    host.up = false
    host.disk.writing = undefined
    this.events.push(`${id} crashes`)
  }

  restart(id: ServerId): void {
    const { disk, nowMs } = this.#host(id)
    disk.slow = false
    this.hosts.set(id, { ...this.#start(id, disk, this.#configuration), nowMs })
    this.events.push(`${id} restarts`)
  }

  /**
   * Takes a snapshot of everything committed, and drops the log up to there except for `trailing` entries.
   */
  compact(id: ServerId, trailing = 0): void {
    const { core, disk } = this.#host(id)
    const { commit } = core.status()
    const stored = disk.log.filter(({ index }) => index <= commit)
    const last = stored.at(-1)
    if (last === undefined) return
    const newest = stored.findLast(({ type }) => type === EntryType.configuration)
    const configuration = newest && (decodeConfiguration(newest.data) as Configuration)
    const { index, term } = last
    disk.snapshot = {
      index,
      term,
      configuration: configuration ?? disk.snapshot?.configuration ?? this.#configuration,
      configurationIndex: newest?.index ?? disk.snapshot?.configurationIndex ?? 0,
    }
    const forgotten = stored.at(-1 - trailing)
    if (forgotten === undefined) return
    disk.log = disk.log.slice(forgotten.index - disk.before.index)
    disk.before = forgotten
  }

  /** Completes the last snapshot transfer. Its sender may never receive the answer. */
  finishSnapshot(isAnswered = true): void {
    this.#finishSnapshot(isAnswered)
    this.#finishSnapshot = () => {}
  }

  #sendSnapshot(id: ServerId, peer: ServerId): void {
    const snapshot = this.#host(id).disk.snapshot
    if (snapshot === undefined) throw new Error(`${id} has no snapshot for ${peer}`)
    this.events.push(`${id} sends ${peer} a snapshot of ${snapshot.index}/${snapshot.term}`)
    this.#finishSnapshot = (isAnswered) => {
      const isInstalled = this.#install(id, peer, snapshot) && isAnswered
      this.core(id).snapshotSent(peer, isInstalled ? snapshot.index : undefined)
      this.pump(id)
    }
    if (!this.slowSnapshots) this.finishSnapshot()
  }

  /** Returns false if the snapshot did not arrive. */
  #install(from: ServerId, to: ServerId, snapshot: SnapshotMeta): boolean {
    const host = this.hosts.get(to)
    if (!host?.up || this.#isCut(from, to)) {
      this.events.push(`the snapshot for ${to} is lost`)
      return false
    }
    if (snapshot.index > (host.disk.snapshot?.index ?? 0)) host.disk.snapshot = snapshot
    const isNeeded = host.core.install(snapshot, from)
    this.events.push(
      isNeeded ? `${to} replaces its log up to ${snapshot.index}` : `${to} ignores the snapshot`,
    )
    this.pump(to)
    return true
  }

  #fetch(id: ServerId, fetch: Fetch): void {
    const { core, disk } = this.#host(id)
    const { beforeIndex } = core.status()
    const { before, log } = disk
    this.events.push(`${id} reads old entries from ${fetch.from} for ${fetch.peer}`)
    const first = fetch.from - before.index - 1
    const entries = log.slice(Math.max(first, 0), first + this.#settings.appendEntriesMax)
    const termBefore = first === 0 ? before.term : (log[first - 1]?.term ?? 0)
    const old = { termBefore, entries: entries.filter(({ index }) => index <= beforeIndex) }
    core.fetched(fetch, first < 0 ? undefined : old)
  }

  #isCut(from: ServerId, to: ServerId): boolean {
    if (this.#cannotSend.has(from) || this.#cannotReceive.has(to)) return true
    const groups = this.#groups
    return groups.length > 0 && !groups.some((group) => group.includes(from) && group.includes(to))
  }

  pump(id: ServerId): Effects {
    const host = this.#host(id)
    const effects = host.core.takeEffects()
    this.#recordChanges(id)
    for (const { to, message } of effects.send) this.send(id, to, message)
    host.reads.push(...effects.reads)
    for (const { token, index } of effects.reads) {
      this.events.push(`${id} read ${token}: ${index === undefined ? 'failed' : `at ${index}`}`)
    }
    for (const fetch of effects.fetch) this.#fetch(id, fetch)
    for (const peer of effects.snapshots) this.#sendSnapshot(id, peer)
    if (effects.persist !== undefined) this.#write(id, effects.persist)
    if (effects.isUnannounced) host.core.announceCommit()
    if (effects.isUnannounced || effects.fetch.length + effects.snapshots.length > 0) this.pump(id)
    return effects
  }

  #start(id: ServerId, disk: Disk, configuration: Configuration): Host {
    const settled = disk.snapshot?.configuration ?? configuration
    const [current = settled, previous = settled] = disk.log
      .filter(({ type }) => type === EntryType.configuration)
      .map(({ data }) => decodeConfiguration(data))
      .toReversed()
    this.#starts += 1
    const core = aCore({
      id,
      hard: disk.hard,
      configuration: current,
      previousConfiguration: previous,
      beforeIndex: disk.before.index,
      beforeTerm: disk.before.term,
      tail: disk.log,
      commit: Math.max(disk.commit, disk.before.index),
      settings: this.#settings,
      random: seededRandom(id.charCodeAt(0) + 256 * this.#starts),
    })
    return { core, reads: [], disk, nowMs: 0, up: true, reportedRole: 'follower', commit: disk.commit }
  }

  #write(id: ServerId, write: Persist): void {
    const { disk } = this.#host(id)
    disk.writing = write
    if (!disk.slow) this.#written(id, write)
    else this.events.push(`${id} writes ${describeWrite(write)}`)
  }

  #written(id: ServerId, { seq, hard, reset, truncateFrom, entries, commit, after }: Persist): void {
    const { core, disk } = this.#host(id)
    if (disk.slow) this.events.push(`${id} finishes writing`)
    disk.writing = undefined
    disk.hard = hard
    disk.commit = commit
    if (reset !== undefined) {
      disk.before = reset
      disk.log = []
    }
    if (truncateFrom !== undefined) disk.log.length = truncateFrom - 1 - disk.before.index
    disk.log.push(...entries)
    core.persisted(seq)
    for (const { to, message } of after) this.send(id, to, message)
    this.pump(id)
  }

  #arrive({ from, to, message }: Envelope): void {
    const host = this.hosts.get(to)
    if (this.#isCut(from, to) || !host?.up) return
    this.events.push(`  ${from} → ${to}  term ${message.term}: ${describeMessage(message)}`)
    host.core.step(from, message)
    this.pump(to)
  }

  #recordChanges(id: ServerId): void {
    const host = this.#host(id)
    const { role, term, commit } = host.core.status()
    const now = role === 'follower' ? role : `${role} in term ${term}`
    if (commit !== host.commit) this.events.push(`${id} commits ${commit}`)
    if (now !== host.reportedRole) this.events.push(`${id} is ${now}`)
    host.reportedRole = now
    host.commit = commit
  }

  #losePeer(id: ServerId, peer: ServerId): void {
    if (!this.#host(id).up) return
    this.core(id).peerLost(peer)
    this.pump(id)
  }

  #host(id: ServerId): Host {
    const host = this.hosts.get(id)
    if (host === undefined) throw new Error(`unknown server ${id}`)
    return host
  }
}
