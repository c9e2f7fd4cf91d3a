import type { CommandResult, KvLockCommand } from '../commands/command.ts'
import type { KvTable } from './kv-table.ts'
import { LockDelays } from './lock-delays.ts'
import { endOfPrefix, OrderedMap } from './ordered-map.ts'
import type { SessionData, SessionRecord } from '../records.ts'
import type { Scopes } from './scopes.ts'
import type { StateHash } from '../state-hash.ts'
import * as topics from '../topics.ts'
import { foldCase } from '../topics.ts'
import { sessionBytes } from '../usage/footprint.ts'

interface Parts {
  readonly scopes: Scopes
  readonly kv: KvTable
  readonly hash: StateHash
  /** Runs the hooks of the declared tables. */
  sessionEnded(id: string, index: number): void
}

const done: CommandResult = { done: true }

/**
 * Sessions, and the lock delays of the keys that they held. The state has no clock: the leader writes a log entry when a session has
 * expired.
 */
export class SessionTable {
  readonly #parts: Parts
  /** By lower-case ID. */
  #sessions = new OrderedMap<SessionRecord>()
  /** The same sessions by `slotOf`, to find those of a node. */
  #byNode = new OrderedMap<SessionRecord>()
  /** The same sessions by `checkSlotOf`, to find those that depend on a check. */
  #byCheck = new OrderedMap<SessionRecord>()
  #bytes = 0
  readonly delays: LockDelays

  constructor(parts: Parts) {
    this.#parts = parts
    this.delays = new LockDelays(parts)
  }

  /** Takes over the content of another table at no cost. Later changes are independent. */
  branchFrom(other: SessionTable): void {
    this.#sessions = other.#sessions.clone()
    this.#byNode = other.#byNode.clone()
    this.#byCheck = other.#byCheck.clone()
    this.#bytes = other.#bytes
    this.delays.branchFrom(other.delays)
  }

  get bytes(): number {
    return this.#bytes
  }

  restore(session: SessionRecord): void {
    this.#sessions.set(session.id, session)
    this.#byNode.set(slotOf(session), session)
    for (const check of checksOf(session)) this.#byCheck.set(checkSlotOf(session, check), session)
    this.#bytes += sessionBytes(session)
  }

  get(id: string): SessionRecord | undefined {
    return this.#sessions.get(id)
  }

  /** Sorted by ID, like those of a single node. */
  all(): readonly SessionRecord[] {
    return this.#sessions.valuesArray()
  }

  /** By ID. It costs nothing, and later changes leave it alone. */
  copy(): OrderedMap<SessionRecord> {
    return this.#sessions.clone()
  }

  onNode(node: string): readonly SessionRecord[] {
    return withPrefix(this.#byNode, slotOf({ node, id: '' }))
  }

  /** The catalog checks that its node and checks exist and are healthy. */
  create(data: SessionData, index: number): CommandResult {
    if (this.#sessions.has(data.id)) return { refused: `session "${data.id}" exists already` }
    const session: SessionRecord = { ...data, createIndex: index, modifyIndex: index }
    this.restore(session)
    this.#moved(session, index)
    this.#parts.hash.record(session)
    return done
  }

  end(ids: readonly string[], index: number): CommandResult {
    for (const id of ids) {
      const session = this.#sessions.get(id)
      if (session) this.#end(session, index)
    }
    return done
  }

  /** A check became critical or was removed, or the whole node was removed if `check` is missing. */
  endDependents(node: string, index: number, check?: string): void {
    if (this.#sessions.size === 0) return
    const dependents =
      check === undefined
        ? this.onNode(node)
        : withPrefix(this.#byCheck, checkSlotOf({ node, id: '' }, check))
    for (const session of dependents) this.#end(session, index)
  }

  lock(command: KvLockCommand, index: number): CommandResult {
    const { key, session } = command
    if (this.delays.has(key)) return { done: false }
    if (session === '') return { refused: 'missing session' }
    if (!this.#sessions.has(session)) return { refused: `invalid session ${JSON.stringify(session)}` }
    return this.#parts.kv.lock(command, index)
  }

  unlock(command: KvLockCommand, index: number): CommandResult {
    return command.session === '' ? { refused: 'missing session' } : this.#parts.kv.unlock(command, index)
  }

  #end(session: SessionRecord, index: number): void {
    const { scopes, kv, hash } = this.#parts
    this.#sessions.delete(session.id)
    this.#byNode.delete(slotOf(session))
    for (const check of checksOf(session)) this.#byCheck.delete(checkSlotOf(session, check))
    this.#bytes -= sessionBytes(session)
    this.#moved(session, index)
    scopes.end(topics.sessionTopic(session.id), index)
    if (!this.#hasAny(session.node)) scopes.end(topics.nodeSessionsTopic(session.node), index)
    hash.number(-session.createIndex)
    hash.number(index)
    this.#parts.sessionEnded(session.id, index)
    this.delays.begin(kv.endLocks(session, index), session.lockDelayMs, index)
  }

  /** Must be fast, because thousands of sessions may end with their node. */
  #hasAny(node: string): boolean {
    const slot = slotOf({ node, id: '' })
    return this.#byNode.nextHigherKey(slot)?.startsWith(slot) === true
  }

  #moved({ id, node }: SessionRecord, index: number): void {
    const { scopes } = this.#parts
    for (const topic of [topics.sessionsTopic, topics.sessionTopic(id), topics.nodeSessionsTopic(node)]) {
      scopes.move(topic, index)
    }
  }
}

/** All checks that the session depends on, in whatever form they were given. */
export function checksOf({ checks, nodeChecks = [], serviceChecks = [] }: SessionData): readonly string[] {
  return [...checks, ...nodeChecks, ...serviceChecks.map(({ id }) => id)]
}

/** A key with a common prefix for all sessions of a node. */
function slotOf({ node, id }: Pick<SessionRecord, 'node' | 'id'>): string {
  const name = foldCase(node)
  return `${name.length}:${name}:${id}`
}

/** A key with a common prefix for all sessions that depend on one check of a node. */
function checkSlotOf(session: Pick<SessionRecord, 'node' | 'id'>, check: string): string {
  return `${check.length}:${check}:${slotOf(session)}`
}

function withPrefix(sessions: OrderedMap<SessionRecord>, prefix: string): readonly SessionRecord[] {
  return sessions.getRange(prefix, endOfPrefix(prefix)).map(([, session]) => session)
}
