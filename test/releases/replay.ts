/** Applies a log, and describes everything that other servers and programs can observe. */
import { hash } from 'node:crypto'
import { inOurFormat } from '../../src/archive/consul-state.ts'
import { inConsulFormat } from '../../src/archive/consul/index.ts'
import { listRecords } from '../../src/archive/list-records.ts'
import { floorLevel } from '../../src/domain/format-level.ts'
import { adoptionOfAll } from '../../src/state/namespaces/adoption.ts'
import { envelopeOf } from '../../src/state/namespaces/envelope.ts'
import { Stores } from '../../src/state/namespaces/stores.ts'
import { authorOf, decodeCommand, encodeCommand, stampOf, timeOf } from '../../src/state/index.ts'
import { allTables, newStore } from '../support/new-store.ts'

export interface RecordedLog {
  /** In base64. */
  readonly entries: readonly string[]
  readonly observations: readonly string[]
}

const snapshotEvery = 25
/** The store goes on from its own snapshot, so that later entries also test the restore. */
const restoreEvery = 200

/** Stands for a digest of what only an older release wrote: an entry below the floor, or a restore there. */
export const unwritten = '-'.repeat(12)
const isWritten = ({ formatLevel }: Stores): boolean => formatLevel >= floorLevel

const digest = (data: string | Buffer): string => hash('sha256', data, 'base64').slice(0, 12)
const jsonOf = (value: unknown): string =>
  JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? `${each}` : each))

async function* streamOf(bytes: Buffer): AsyncGenerator<Buffer> {
  yield await Promise.resolve(bytes)
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = []
  for await (const item of items) all.push(item)
  return all
}

export async function replay(entries: readonly string[]): Promise<readonly string[]> {
  const store = new Stores(newStore())
  const observations: string[] = []
  for (const [at, text] of entries.entries()) {
    const [data, index] = [Buffer.from(text, 'base64'), at + 2]
    const envelope = envelopeOf(data)
    const entry = data.subarray(envelope?.length)
    const [command, writtenAt] = [decodeCommand(entry, store.schema), timeOf(entry)]
    const bytes = isWritten(store)
      ? digest(encodeCommand(command, writtenAt, store.schema, stampOf(entry)))
      : unwritten
    const result = store.apply(index, command, writtenAt, authorOf(entry), envelope)
    const outcome = 'outcome' in result ? digest(jsonOf(result)) : jsonOf(result)
    observations.push(`${index} ${command.type}: bytes ${bytes}, result ${outcome}, hash ${store.hash()}`)
    store.flush()
    if (index % snapshotEvery !== 0) continue
    const snapshot = Buffer.concat([...store.snapshot()])
    for (const [name, content] of Object.entries(await formsOf(snapshot, store))) {
      observations.push(`${index} ${name}: ${content === undefined ? unwritten : digest(content)}`)
    }
    if (index % restoreEvery !== 0) continue
    const restore = store.restore()
    restore.add(snapshot)
    restore.finish(index)
  }
  return observations
}

async function formsOf(
  snapshot: Buffer,
  stores: Stores,
): Promise<Record<string, string | Buffer | undefined>> {
  const listed = await collect(listRecords(allTables, streamOf(snapshot)))
  const ours = {
    snapshot,
    adopted: isWritten(stores) ? Buffer.concat([...adoptionOfAll(stores, 10, {}).add(snapshot)]) : undefined,
    decoded: listed.map((record) => `${record.type} ${record.json()}`).join('\n'),
  }
  // Consul's format has no namespaces.
  if (stores.others.size > 0) return ours
  const consul = Buffer.concat([...inConsulFormat(allTables, [snapshot], 'dc1')])
  const back = Buffer.concat(await collect(inOurFormat(allTables, streamOf(consul), () => {})))
  // The head has the newest format level of the release.
  return { ...ours, 'for Consul': consul, 'from Consul': back.subarray(5 + back.readUInt32BE(1)) }
}
