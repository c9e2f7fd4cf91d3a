/** As much of LevelDB as a log of format 2 needs, which keeps only its owner there. */
import { join } from 'node:path/posix'
import { current, notSimulated } from '../kernel/kernel.ts'
import { File } from './file.ts'
import { OpenFile } from './open-file.ts'
import { blocking, promised } from './operation.ts'

interface Operation {
  readonly key: Buffer
  /** Absent in a deletion. */
  readonly value?: Buffer
}

/** The manifest is empty, so the agent does not check this table's format. */
const tableName = '000005.ldb'

export class Level {
  readonly #folder: string
  /** Both in hexadecimal. */
  #valueByKey: Record<string, string | undefined> = {}

  constructor(folder: string) {
    this.#folder = folder
  }

  /** As in LevelDB, each opening begins a new manifest, and so needs space. */
  open(): Promise<void> {
    return promised(() => {
      const { disk } = current().machine
      const old = this.#read('CURRENT')?.trim()
      const manifest = `MANIFEST-${String(Number(old?.split('-')[1] ?? 0) + 2).padStart(6, '0')}`
      this.#replace(manifest, '')
      this.#replace('CURRENT', `${manifest}\n`)
      if (old) disk.remove(join(this.#folder, old))
      this.#valueByKey = JSON.parse(this.#read(tableName) ?? '{}') as Record<string, string>
    }).catch((cause: unknown) => {
      throw Object.assign(new Error('Database failed to open', { cause }), {
        code: 'LEVEL_DATABASE_NOT_OPEN',
      })
    })
  }

  get(key: Buffer): Promise<Buffer | undefined> {
    return promised(() => {
      const value = this.#valueByKey[key.toString('hex')]
      return value === undefined ? undefined : Buffer.from(value, 'hex')
    })
  }

  keys({ limit, ...range }: { limit?: number } = {}): { all(): Promise<Buffer[]> } {
    if (Object.keys(range).length > 0) notSimulated('a log in LevelDB')
    const keys = Object.keys(this.#valueByKey).filter((key) => this.#valueByKey[key] !== undefined)
    return { all: () => promised(() => keys.slice(0, limit).map((key) => Buffer.from(key, 'hex'))) }
  }

  batch(operations: readonly Operation[]): Promise<void> {
    return promised(() => {
      const next = { ...this.#valueByKey }
      for (const { key, value } of operations) next[key.toString('hex')] = value?.toString('hex')
      this.#replace(tableName, JSON.stringify(next))
      this.#valueByKey = next
    })
  }

  iterator(): never {
    return notSimulated('a log in LevelDB')
  }

  compactRange(): Promise<void> {
    return promised(() => {})
  }

  close(): Promise<void> {
    return promised(() => {})
  }

  #read(name: string): string | undefined {
    const file = current().machine.disk.find(join(this.#folder, name))
    return file instanceof File ? file.content.toString() : undefined
  }

  #replace(name: string, text: string): void {
    const { disk } = current().machine
    const temporary = join(this.#folder, '000001.dbtmp')
    const file = new OpenFile(temporary, 'w')
    try {
      blocking((sync) => file.writeAll(text, sync))
      disk.sync(file.inode)
      disk.rename(temporary, join(this.#folder, name))
    } catch (cause) {
      if ((cause as NodeJS.ErrnoException).code !== 'ENOSPC') throw cause
      throw Object.assign(new Error(`IO error: ${temporary}: No space left on device`), {
        code: 'LEVEL_IO_ERROR',
      })
    } finally {
      file.release()
      disk.remove(temporary)
    }
  }
}
