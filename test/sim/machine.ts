import { failure } from '../../src/base/failure.ts'
import { firstLevel } from '../../src/domain/format-level.ts'
import type { LogIndex, ServerId } from '../../src/raft/core/types.ts'
import type { StateMachine, StateRestore } from '../../src/raft/ports.ts'
import { decodeCommand, type StateReader } from '../../src/state/index.ts'
import type { History, Operation } from './history.ts'

export const keyCount = 5
/**
 * In a server's snapshot, the first pair contains the index of the last
 * command. Snapshots supplied by users have none.
 */
const appliedMark = 0xff
/** The pair with the format level of the content. 0.1.0 does not know it, and without it the level is 1. */
const levelMark = 0xfe
/** The pair with the name of the state in the lineage. */
const stateMark = 0xfd
const pairBytes = 5

/**
 * A tiny key/value store, in which each key contains the number of the operation that last wrote it. Like the
 * real state, it has a format level, and its release determines what it can read.
 */
export class Machine implements StateMachine, Pick<StateReader, 'formatLevel' | 'watch'> {
  /** It has no nodes. */
  readonly catalog = { nodeById: (): undefined => undefined }
  /** The newest format level that it supports. */
  readonly release: number
  formatLevel = firstLevel
  readonly #host: ServerId
  readonly #history: History
  #values = Array<number>(keyCount).fill(0)
  /** Index of the last command applied. */
  applied: LogIndex = 0
  /** Names all commands so far. */
  state = 0

  constructor(host: ServerId, history: History, release: number) {
    this.#host = host
    this.release = release
    this.#history = history
  }

  /** Returns false for a compare-and-set that did not match. */
  apply(index: LogIndex, data: Buffer): boolean {
    const operation = this.#history.operationIn(data)
    if (!operation) return this.#raise(index, data)
    const isDone = operation.expected === undefined || operation.expected === this.read(operation.key)
    if (isDone) this.#values[operation.key] = operation.id
    this.#happened([operation], index, isDone)
    return isDone
  }

  #raise(index: LogIndex, data: Buffer): boolean {
    const command = decodeCommand(data)
    if (command.type !== 'raise-format-level' || command.level > this.release) {
      throw new Error(`${this.#host} does not know this command: update this server`)
    }
    this.formatLevel = Math.max(this.formatLevel, command.level)
    this.#happened([], index, true)
    return true
  }

  watch(): () => void {
    return () => {}
  }

  /** Returns 0 if the key was never written. */
  read(key: number): number {
    return this.#values[key] as number
  }

  flush(): void {}

  snapshot(): Iterable<Buffer> {
    const marks = Buffer.concat([pairOf(this.applied, appliedMark), pairOf(this.state, stateMark)])
    return [marks, ...contentOf(this.#values, this.formatLevel)]
  }

  restore(origin: 'log' | 'snapshot'): StateRestore {
    const levelMax = origin === 'log' ? Math.min(this.formatLevel, this.release) : this.release
    let level = firstLevel
    const values = Array<number>(keyCount).fill(0)
    let applied: LogIndex | undefined
    let state = 0
    return {
      add: (chunk) => {
        for (let at = 0; at < chunk.length; at += pairBytes) {
          const [key, value] = [chunk.readUInt8(at), chunk.readUInt32LE(at + 1)]
          if (key === appliedMark) applied = value
          else if (key === stateMark) state = value
          else if (key === levelMark) level = value
          else values[key] = value
        }
        if (level > levelMax) throw failure('snapshot.damaged', { reason: `format ${level} is unknown` })
      },
      finish: (index) => {
        this.#values = values
        this.formatLevel = Math.max(this.formatLevel, origin === 'log' ? firstLevel : level)
        if (applied === undefined) this.#happened(values.map(this.#history.operation), index, true)
        else [this.applied, this.state] = [applied, state]
      },
    }
  }

  #happened(operations: readonly Operation[], index: LogIndex, isDone: boolean): void {
    let digest = this.applied + this.formatLevel
    for (const value of this.#values) digest = (Math.imul(digest, 1_000_003) + value) | 0
    this.#history.applied(this.#host, { operations, index, isDone, digest })
    this.state = this.#history.lineage.next(this.state, index * 65_536 + (operations[0]?.id ?? 0))
    this.applied = index
  }
}

/**
 * The content that a user restores, in two or three chunks: for each
 * key, the operation that should have written it.
 */
export function contentOf(values: readonly number[], level: number): readonly Buffer[] {
  const pairs = values.map(pairOf)
  const told = level > firstLevel ? [pairOf(level, levelMark)] : []
  return [...told, Buffer.concat(pairs.slice(0, 2)), Buffer.concat(pairs.slice(2))]
}

function pairOf(value: number, key: number): Buffer {
  const pair = Buffer.alloc(pairBytes)
  pair.writeUInt8(key)
  pair.writeUInt32LE(value, 1)
  return pair
}
