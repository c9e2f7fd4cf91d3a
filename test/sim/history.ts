import type { LogIndex, ServerId } from '../../src/raft/core/types.ts'
import { checkKv, type KvInput, type KvOutput } from '../linz/kv.ts'
import { Recording, type Call } from '../linz/recording.ts'
import { Lineage } from './lineage.ts'

export interface Operation {
  readonly id: number
  readonly key: number
  /** For compare-and-set, the operation that must have written the key last. */
  readonly expected: number | undefined
  /** The newest index known to any client when this operation began. */
  readonly floor: LogIndex
  readonly call: Call
  /** A server reported that the operation never entered its log. */
  isRefused: boolean
  appliedAt: LogIndex | undefined
  /** The result of the state machine. */
  isDone: boolean
}

interface Application {
  /** A single operation, or all that a restored state consists of. */
  readonly operations: readonly Operation[]
  readonly index: LogIndex
  readonly isDone: boolean
  /** Hash of the whole state afterwards and of the previous command's index. */
  readonly digest: number
}

/**
 * What clients and state machines observed. It must be consistent with a
 * single order of operations, that of the log.
 */
export class History {
  /** The newest command applied on any server. */
  newest: LogIndex = 0
  /** The newest index known to a client. */
  known: LogIndex = 0
  /** The results that clients received, in terms of the key/value store. */
  readonly recording = new Recording()
  readonly lineage = new Lineage()
  readonly #operations: Operation[] = []
  readonly #applied = new Map<LogIndex, Application>()
  readonly #refute: (what: string) => void

  constructor(refute: (what: string) => void) {
    this.#refute = refute
  }

  begin(key: number, expected: number | undefined): Operation {
    const id = this.#operations.length + 1
    const value = String(id)
    const input: KvInput =
      expected === undefined ? { kind: 'set', value } : { kind: 'cas', value, index: this.#indexOf(expected) }
    const call = this.recording.call(String(key), input)
    const operation = {
      id,
      key,
      expected,
      floor: this.known,
      call,
      isRefused: false,
      appliedAt: undefined,
      isDone: false,
    }
    this.#operations.push(operation)
    return operation
  }

  readonly operation = (id: number): Operation => this.#operations[id - 1] as Operation

  /** Returns undefined for commands that did not come from a client. */
  operationIn(command: Buffer): Operation | undefined {
    return this.#operations[command.readUInt32LE(0) - 1]
  }

  /** State machine safety: every server applies the same commands at the same indexes, each exactly once. */
  applied(host: ServerId, application: Application): void {
    const { index, digest } = application
    const other = this.#applied.get(index)
    if (!other) return this.#record(application)
    if (other.digest === digest && textOf(other) === textOf(application)) return
    this.#refute(
      `${host} applied ${textOf(application)} at ${index} and has state ${digest}, ` +
        `another server applied ${textOf(other)} and has state ${other.digest}`,
    )
  }

  #record(application: Application): void {
    const { operations, index, isDone } = application
    for (const operation of operations) {
      const { id, appliedAt, isRefused } = operation
      if (appliedAt !== undefined) this.#refute(`operation ${id} was applied at ${appliedAt} and ${index}`)
      if (isRefused) this.#refute(`operation ${id} was refused, yet applied at ${index}`)
      operation.appliedAt = index
      operation.isDone = isDone
    }
    this.newest = Math.max(this.newest, index)
    this.#applied.set(index, application)
  }

  refused(operation: Operation): void {
    operation.isRefused = true
    this.recording.withdraw(operation.call)
    if (operation.appliedAt !== undefined) this.#refute(`operation ${operation.id} was applied, yet refused`)
  }

  /** A write was acknowledged. It must come after everything known when it began. */
  wrote(operation: Operation, index: LogIndex, result: unknown): void {
    const { id, floor, call, appliedAt, isDone } = operation
    this.recording.answer(call, result === true)
    if (appliedAt !== index || isDone !== result) {
      this.#refute(
        `operation ${id} was acknowledged at ${index} with ${String(result)}; it was not applied so`,
      )
    }
    if (index <= floor) this.#refute(`operation ${id} took place at ${index}; ${floor} was known before`)
    this.known = Math.max(this.known, index)
  }

  /** A linearizable read returned the state as of an index. */
  read(host: ServerId, floor: LogIndex, index: LogIndex): void {
    if (index < floor) this.#refute(`a read at ${host} saw the state of ${index}; ${floor} was known before`)
    this.known = Math.max(this.known, index)
  }

  /** What a client reads where this operation wrote last. 0 means that there was none. */
  sightOf(id: number): KvOutput {
    return { entry: id === 0 ? undefined : { value: String(id), modifyIndex: this.#indexOf(id) } }
  }

  #indexOf(id: number): LogIndex {
    return this.#operations[id - 1]?.appliedAt ?? 0
  }

  /** Checks linearizability again from the clients' results alone, ignoring the indexes. */
  judge(): void {
    const [broken] = checkKv(this.recording.operations).broken
    if (broken !== undefined) this.#refute(broken)
  }
}

function textOf({ operations, isDone }: Application): string {
  return `${operations.map(({ id }) => id).join(' ')}${isDone ? '' : ' in vain'}`
}
