import { existsSync, readdirSync } from 'node:fs'
import { DiskLog, type LogIdentity, type LogSettings } from '../../../src/raft/store/disk-log.ts'
import type { StoredLog } from '../../../src/raft/ports.ts'
import { openDatabase } from '../../../src/raft/store/leveldb/database.ts'
import { encodeIdentity, encodeState } from '../../../src/raft/store/record.ts'

export type LogFormat = 1 | 2

/** In an empty folder, this log begins as one that release 0.2.0 has created. */
class OldLog extends DiskLog {
  readonly #folder: string
  readonly #identity: LogIdentity

  constructor(folder: string, identity: LogIdentity, settings?: LogSettings) {
    super(folder, identity, settings)
    this.#folder = folder
    this.#identity = identity
  }

  override async open(): Promise<StoredLog> {
    if (!existsSync(this.#folder) || readdirSync(this.#folder).length === 0) await this.#create()
    return super.open()
  }

  async #create(): Promise<void> {
    const { node, cluster = '' } = this.#identity
    const state = encodeState({ hard: { term: 0, votedFor: undefined }, commit: 0, lastIndex: 0 })
    const database = await openDatabase(this.#folder)
    await database.batch(
      [
        { type: 'put', key: Buffer.from('i'), value: encodeIdentity({ format: 1, node, cluster }) },
        { type: 'put', key: Buffer.from('s'), value: state },
      ],
      { sync: true },
    )
    await database.close()
  }
}

/** The class whose new logs have this format. */
export const logOfFormat = { 1: OldLog, 2: DiskLog } as const
