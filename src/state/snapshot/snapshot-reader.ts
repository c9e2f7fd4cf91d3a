import { firstLevel, newestLevel } from '../../domain/format-level.ts'
import { ruleLevels } from '../rule-levels.ts'
import { failure, isFailure, type RegistryError } from '../../base/failure.ts'
import { BlockReader } from './blocks.ts'
import { FrameReader, type TakeFrame } from './frames.ts'
import { isWellFormed } from './record-shapes.ts'
import { blockKind, kinds, kindsOnNode, type End, type Head, type MarkRow } from './snapshot-format.ts'
import { count } from '../../records/types.ts'
import type { Schema, TableKind } from '../schema/schema.ts'

/** Decodes a snapshot, and throws `snapshot.damaged` if it is invalid. */
export class SnapshotReader {
  readonly #schema: Schema
  readonly #take: TakeFrame
  readonly #frames = new FrameReader((kind, body, bytes) => this.#receiveFrame(kind, body, bytes))
  readonly #blocks = new BlockReader()
  #count = 0
  #hasNode = false
  #complete = false
  readonly #formatMax: number
  #format = firstLevel

  /** `take` receives the records in order, each with all required fields. Those of a block have equal shares of its bytes. */
  constructor(schema: Schema, take: TakeFrame, formatMax = newestLevel) {
    this.#schema = schema
    this.#take = take
    this.#formatMax = formatMax
  }

  add(chunk: Buffer): void {
    // In other files, the first bytes could look like a huge length, and we would wait forever.
    if (this.#count === 0 && this.#frames.isEmpty && chunk.length > 0 && chunk[0] !== kinds.head)
      throw foreign()
    try {
      this.#frames.add(chunk)
    } catch (error) {
      throw isFailure(error, 'snapshot.damaged') ? error : damaged(`record ${this.#count + 1} is malformed`)
    }
  }

  /** Throws if the snapshot is incomplete. */
  end(): void {
    if (!this.#complete || !this.#frames.isEmpty) throw damaged('it is incomplete')
  }

  #receiveFrame(kind: number, body: unknown, bytes: number): void {
    if (kind !== blockKind || this.#format < ruleLevels.snapshotBlocks || this.#complete)
      return this.#receive(kind, body, bytes)
    const records = this.#blocks.unpack(body)
    let [restBytes, restCount] = [bytes, records.length]
    for (const [kindInBlock, record] of records) {
      const share = Math.round(restBytes / restCount--)
      restBytes -= share
      this.#receive(kindInBlock, record, share)
    }
  }

  #receive(kind: number, body: unknown, bytes: number): void {
    if (this.#complete) throw damaged('there is data after its end')
    if ((this.#count === 0) !== (kind === kinds.head)) throw foreign()
    if ((this.#schema.levelOfKind(kind) ?? Infinity) > this.#format) throw unknown(`records of kind ${kind}`)
    const declared = this.#schema.kind(kind)
    const usable = declared ? accepts(declared, body) : isWellFormed(kind, body)
    if (!usable) throw damaged(`record ${this.#count + 1} has a missing or invalid field`)
    this.#checkPlace(kind, body)
    this.#take(kind, body, bytes)
    this.#count += 1
  }

  #checkPlace(kind: number, body: unknown): void {
    if (kind === kinds.head) this.#checkFormat(body as Head)
    if (kind === kinds.node) this.#hasNode = true
    if (kindsOnNode.has(kind) && !this.#hasNode) {
      throw damaged(`record ${this.#count + 1} does not belong to a node`)
    }
    if (kind !== kinds.end) return
    const { records } = body as End
    if (records !== this.#count) throw damaged(`it contains ${this.#count} records instead of ${records}`)
    this.#complete = true
  }

  #checkFormat({ format }: Head): void {
    if (format < firstLevel || format > this.#formatMax) throw unknown(`format ${format}`)
    this.#format = format
  }
}

function accepts({ table, mark }: TableKind, body: unknown): boolean {
  return mark ? count.accepts((body as MarkRow | undefined)?.index) : table.record.accepts(body)
}

function damaged(reason: string): RegistryError {
  return failure('snapshot.damaged', { reason })
}

function foreign(): RegistryError {
  return damaged('it is not a snapshot of Proconsul or Consul')
}

function unknown(what: string): RegistryError {
  return damaged(`it contains ${what}, which this version does not support; update this server`)
}
