/**
 * A server's log in its data directory. The entries are in segment files. A LevelDB directory records the log's owner and format, locks
 * out other processes, and makes older releases reject an unknown format. A log of format 1 has its entries there too, and is converted.
 */
import { failure, RegistryError } from '../../base/failure.ts'
import { invariant } from '../../base/invariant.ts'
import type { Entry, HardState, LogIndex, ServerId, Term } from '../core/types.ts'
import type { LogStore, StoredLog } from '../ports.ts'
import { damageOf, shortageOf, systemShortage } from '../store-errors.ts'
import { databaseFiles, openDatabase, type Database, type Operation } from './leveldb/database.ts'
import { manifestIn } from './leveldb/journal.ts'
import { LevelLog } from './level-log.ts'
import { damaged, explained, explainedForRetry, unusable } from './log-errors.ts'
import { LogRepair, type RepairSettings } from './log-repair.ts'
import { laterHardState, Metadata } from './metadata.ts'
import { decodeIdentity, encodeIdentity, type IdentityRecord } from './record.ts'
import { SegmentedLog } from './segmented-log.ts'

/** Written when the log is created. The directory of another server is refused, because its votes and entries belong to that server. */
export interface LogIdentity {
  readonly node: ServerId
  /**
   * Name of the Raft group, which is the datacenter. If undefined,
   * the log must exist and its own name is used.
   */
  readonly cluster: string | undefined
}

export interface LogSettings {
  /** Size of the first file. */
  readonly fileBytes?: number
  /** Without these, a damaged log is refused. */
  readonly repair?: RepairSettings
}

const newestFormat = 2
/** Format 2 under repair. Older releases refuse it, since they would vote as if the log were complete. */
const repairFormat = 255
const identityKey = Buffer.from('i')
const copiedBytes = 1_048_576

type Batch = Parameters<LogStore['persist']>[0]

export class DiskLog implements LogStore {
  readonly #folder: string
  readonly #identity: LogIdentity
  readonly #settings: LogSettings
  readonly #metadata: Metadata
  #database: Database | undefined
  /** The identity record in the database. */
  #owner: IdentityRecord | undefined
  #opened: SegmentedLog | undefined
  /** A batch that is in the log, but whose metadata could not be written. */
  #halfWritten: Batch | undefined

  constructor(folder: string, identity: LogIdentity, settings: LogSettings = {}) {
    this.#folder = folder
    this.#identity = identity
    this.#settings = settings
    this.#metadata = new Metadata(folder)
  }

  async open(): Promise<StoredLog> {
    try {
      const stored = await (this.#opened?.open() ?? this.#load())
      const { hard, notes } = this.#metadata.facts ?? {}
      return { ...stored, hard: laterHardState(stored.hard, hard), notes }
    } catch (error) {
      await this.close()
      throw this.#explained(error)
    }
  }

  async persist(batch: Batch): Promise<void> {
    const { hard, notes } = batch
    const { facts } = this.#metadata
    const isNew =
      hard.term !== facts?.hard.term || hard.votedFor !== facts.hard.votedFor || hard.loss !== facts.hard.loss
    const written = this.#halfWritten === batch ? undefined : this.#log.persist(batch)
    // Write both concurrently, so that an election waits for only one sync.
    const saved = isNew ? this.#saveHardState(hard) : undefined
    saved?.catch(() => {})
    await written
    this.#halfWritten = batch
    if (saved) await saved
    const checkpoint = this.#checkpoint
    // Without a durable checkpoint in a new file, nothing would reveal that the file is gone.
    const isNewFile = checkpoint !== undefined && checkpoint.file !== facts?.checkpoint?.file
    const areNewNotes =
      notes?.isCatchingUp !== facts?.notes?.isCatchingUp || notes?.isOnlyVoter !== facts?.notes?.isOnlyVoter
    if (checkpoint) this.#metadata.advance(checkpoint)
    if (isNewFile || areNewNotes) await this.#save({ checkpoint, notes })
    this.#halfWritten = undefined
  }

  read(from: LogIndex, bytesMax: number): Promise<readonly Entry[]> {
    return this.#log.read(from, bytesMax)
  }

  term(index: LogIndex): Promise<Term> {
    return this.#log.term(index)
  }

  async compact(upTo: LogIndex): Promise<void> {
    await this.#log.compact(upTo)
    await this.#save({ checkpoint: this.#checkpoint })
  }

  async reset(index: LogIndex, term: Term, hard: HardState): Promise<void> {
    this.#halfWritten = undefined
    // A loss is recorded before the entries are removed.
    await this.#saveHardState(hard)
    await this.#log.reset(index, term, hard)
    await this.#save({ checkpoint: this.#checkpoint })
  }

  async *verify(): AsyncIterable<number> {
    await this.#metadata.restore().catch(this.#rethrow)
    yield* this.#log.verify()
  }

  async close(): Promise<void> {
    await this.#opened?.close()
    await this.#metadata.close()
    await this.#database?.close()
  }

  get #log(): LogStore {
    invariant(this.#opened, 'a log is opened before it is used')
    return this.#opened
  }

  get #files(): SegmentedLog {
    return new SegmentedLog(this.#folder, this.#settings.fileBytes)
  }

  get #checkpoint(): SegmentedLog['checkpoint'] {
    return this.#opened?.checkpoint
  }

  #save(change: Parameters<Metadata['save']>[0]): Promise<void> {
    return this.#metadata.save(change).catch(this.#rethrow)
  }

  async #saveHardState(hard: HardState): Promise<void> {
    await this.#save({ hard })
    // If this fails, older releases refuse the log until this one has started once more.
    await this.#declare(hard).catch(() => {})
  }

  /** Records in the database whether the log is under repair. */
  async #declare({ loss }: HardState): Promise<void> {
    const owner = this.#owner
    if (owner) await this.#putOwner({ ...owner, format: loss ? repairFormat : 2 })
  }

  async #putOwner(owner: IdentityRecord): Promise<void> {
    if (owner.format === this.#owner?.format && owner.node === this.#owner.node) return
    await this.#database?.batch([putIdentity(owner)], { sync: true })
    this.#owner = owner
  }

  readonly #rethrow = (error: Error): never => {
    throw explainedForRetry(this.#folder, error)
  }

  #explained(error: unknown): RegistryError {
    return error instanceof RegistryError ? error : explained(this.#folder, error as Error)
  }

  async #load(): Promise<StoredLog> {
    const metadata = this.#metadata
    await metadata.load()
    const { node } = this.#identity
    const { repair: settings } = this.#settings
    const repair = settings && new LogRepair({ folder: this.#folder, node, metadata }, settings)
    const stored = await this.#openLog(repair)
    const { hard: kept, notes, isRetired, node: keptNode } = metadata.facts ?? {}
    const hard = laterHardState(stored.hard, kept)
    const staysRetired = isRetired === true && keptNode === node && !settings?.acceptsLoss
    await metadata.save({
      node,
      format: newestFormat,
      manifest: await manifestIn(this.#folder),
      // The votes and acknowledgements of the retired node do not bind its successor.
      hard:
        isRetired && keptNode !== node && hard.loss
          ? { ...hard, loss: { ...hard.loss, index: 0, term: 0 } }
          : hard,
      notes: metadata.isCurrent ? notes : undefined,
      checkpoint: this.#checkpoint,
      isRetired: staysRetired,
    })
    await this.#declare(hard)
    if (!staysRetired || !repair) return stored
    throw failure('raft.identity-lost', { folder: this.#folder, reason: hard.loss?.reason ?? '' })
  }

  async #openLog(repair: LogRepair | undefined): Promise<StoredLog> {
    const metadata = this.#metadata
    try {
      await this.#claim()
    } catch (error) {
      const reason = damageOf(this.#explained(error))
      if (reason === undefined || !repair || !this.#isOwn(metadata.facts?.node)) throw error
      await this.#rebuildDatabase(repair, reason)
    }
    const log = (this.#opened = this.#files)
    if (this.#owner?.format === repairFormat && !metadata.facts) {
      const reason = 'its metadata was lost during a repair'
      if (!repair) throw damaged(this.#folder, reason)
      await repair.recordLoss(reason, undefined)
    }
    try {
      if (!(await log.isThere())) throw damaged(this.#folder, 'its files are missing')
      return await log.open(metadata.facts?.checkpoint)
    } catch (error) {
      const reason = damageOf(error)
      if (reason === undefined || !repair) throw error
      await repair.salvage(reason, () => this.#declare(metadata.facts?.hard as HardState))
      await log.openRemains()
      return log.open()
    }
  }

  /** With format 2 the database holds only the owner. With format 1 it holds the log, which then begins anew in format 2. */
  async #rebuildDatabase(repair: LogRepair, reason: string): Promise<void> {
    const format = this.#owner?.format ?? this.#metadata.facts?.format
    if (format === 1 || !(await this.#files.isThere())) {
      await repair.recordLoss(reason, undefined)
      await this.#files.discard()
    }
    await this.#database?.close()
    await repair.setAside(await databaseFiles(this.#folder), reason)
    await this.#openDatabase()
    const { node, cluster = '' } = this.#identity
    this.#owner = undefined
    await this.#putOwner({ format: 2, node, cluster })
  }

  async #openDatabase(): Promise<Database> {
    this.#database = await openDatabase(this.#folder)
    if (this.#metadata.isCurrent) await this.#metadata.save({ manifest: await manifestIn(this.#folder) })
    return this.#database
  }

  /** A log whose node has retired passes to the next one. */
  #isOwn(owner: ServerId | undefined): boolean {
    const { facts } = this.#metadata
    return (
      owner === undefined ||
      owner === this.#identity.node ||
      (facts?.isRetired === true && facts.node === owner)
    )
  }

  /** Opens the database as this server's, and converts a log of format 1. */
  async #claim(): Promise<void> {
    const { facts } = this.#metadata
    // Without its journal file, LevelDB would silently lose its newest writes.
    if (facts?.format === 1 && !(await databaseFiles(this.#folder)).some((path) => path.endsWith('.log'))) {
      throw damaged(this.#folder, 'the LevelDB journal is missing')
    }
    const database = await this.#openDatabase()
    const record = await database.get(identityKey)
    const owner = (this.#owner = record ? this.#check(record) : await this.#create(database))
    if (!this.#isOwn(facts?.node)) this.#metadata.forget()
    await this.#putOwner({ ...owner, node: this.#identity.node })
    if (owner.format === 1) await this.#convert(database, { ...owner, node: this.#identity.node })
  }

  async #create(database: Database): Promise<IdentityRecord> {
    const rest = await database.keys({ limit: 1 }).all()
    if (rest.length > 0 || this.#metadata.facts || (await this.#files.hasWrites())) {
      throw damaged(this.#folder, 'the record that identifies its server is missing')
    }
    const { node, cluster } = this.#identity
    if (cluster === undefined) {
      const remedy = 'choose the data directory of a server that belongs to a cluster'
      throw unusable(this.#folder, 'it is empty', remedy)
    }
    const identity = { format: newestFormat, node, cluster }
    const log = this.#files
    await log.create().finally(() => log.close())
    await database.batch([putIdentity(identity)], { sync: true })
    return identity
  }

  /** The final write switches to the converted log. After a crash before that write, the next start converts again. */
  async #convert(database: Database, identity: IdentityRecord): Promise<void> {
    const log = this.#files
    try {
      await copy(new LevelLog(this.#folder, database), log)
    } catch (error) {
      await log.discard()
      if ((shortageOf(error) ?? systemShortage(error)) !== 'disk-full') throw error
      const reason = 'it has format 1, and the disk has no room for a converted copy'
      throw unusable(
        this.#folder,
        reason,
        'free as much space as the directory takes, and start again; no data was lost',
      )
    }
    await log.close()
    const removed = (await database.keys().all()).map((key): Operation => ({ type: 'del', key }))
    const converted = { ...identity, format: 2 }
    await database.batch([...removed, putIdentity(converted)], { sync: true })
    this.#owner = converted
    await database.compactRange(Buffer.alloc(0), Buffer.from([0xff]))
  }

  #check(record: Buffer): IdentityRecord {
    const stored = decodeIdentity(record)
    if (!stored) throw damaged(this.#folder, 'the record that identifies its server is damaged')
    const { node, cluster = stored.cluster } = this.#identity
    if (stored.format > newestFormat && stored.format !== repairFormat) {
      const reason = `it has format ${stored.format}, but this version reads formats up to ${newestFormat}`
      throw unusable(this.#folder, reason, 'use the version that wrote it')
    }
    if (this.#isOwn(stored.node) && stored.cluster === cluster) return stored
    const owner = `${stored.node} of ${stored.cluster}`
    const reason = `it belongs to server ${owner}, but this is server ${node} of ${cluster}`
    const remedy =
      stored.node === node
        ? `start it as a server of ${stored.cluster}; to rename the whole datacenter, take "snapshot save" there, start ` +
          `all its servers with new data directories as ${cluster}, then "snapshot restore"`
        : `if this is that server, write ${stored.node} into the file node-id, and into node_id if that is set; ` +
          'otherwise choose the data directory of this server, or a new one'
    throw unusable(this.#folder, reason, remedy)
  }
}

async function copy(old: LevelLog, log: SegmentedLog): Promise<void> {
  const { hard, commit, firstIndex, lastIndex, beforeTerm } = await old.open()
  await log.create()
  await log.reset(firstIndex - 1, beforeTerm, hard)
  let [entries, bytes] = [[] as Entry[], 0]
  for await (const block of old.entriesFrom(firstIndex)) {
    entries.push(...block)
    bytes += block.reduce((sum, { data }) => sum + data.length, 0)
    const last = entries.at(-1)?.index
    if (last === undefined || (bytes < copiedBytes && last < lastIndex)) continue
    await log.persist({ hard, truncateFrom: undefined, entries, commit: Math.min(commit, last) })
    ;[entries, bytes] = [[], 0]
  }
}

function putIdentity(identity: IdentityRecord): Operation {
  return { type: 'put', key: identityKey, value: encodeIdentity(identity) }
}
