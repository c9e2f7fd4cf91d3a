/**
 * Measures what a large catalog with its history costs in the state alone: to register it, to write its snapshot, and to
 * restore that, with blocks and with a frame for each record, as below format level 5. Each run has a process of its own.
 *
 *     node bench/restore.ts [--instances=60000] [--rounds=3]
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { newestLevel } from '../src/domain/format-level.ts'
import { decodeCommand, encodeCommand, type Command, type StateStore } from '../src/state/index.ts'
import { ruleLevels } from '../src/state/rule-levels.ts'
import { encodeFrames, type Frame } from '../src/state/snapshot/frames.ts'
import { kinds, type Head } from '../src/state/snapshot/snapshot-format.ts'
import { SnapshotReader } from '../src/state/snapshot/snapshot-reader.ts'
import { aCheck, aNode, aService } from '../test/state/builders.ts'
import { newStore } from '../test/support/new-store.ts'
import { median } from './median.ts'
import { option } from './option.ts'

const [instances, rounds] = [option('instances', 60_000), option('rounds', 3)]
const [onNode, services] = [20, 1_000]
const chunkBytes = 16_384

interface Result {
  /** Of all threads. */
  readonly processorUs: number
  readonly heapBytes: number
  /** To write the snapshot of the result. */
  readonly writeUs: number
}

function registration(at: number, idsDiffer: boolean): Command {
  const name = `service-${at % services}`
  const id = idsDiffer ? `${name}-7c9d8f6b5-${at}` : `instance-${at % onNode}`
  const fields = { id, name, port: 8_000 + (at % onNode), tags: ['v1', 'production'], meta: { rack: 'a1' } }
  const check = { id: `service:${id}`, name: `Service '${name}' check`, serviceId: id }
  const output = idsDiffer ? `GET ${at}: 200 OK` : ''
  return {
    type: 'register',
    node: aNode({ name: `node-${Math.floor(at / onNode)}` }),
    skipNodeUpdate: false,
    service: aService(fields),
    checks: [aCheck({ ...check, type: 'http', interval: '10s', output })],
  }
}

function register(store: StateStore, idsDiffer: boolean): void {
  let index = 1
  const write = (command: Command): void => {
    const entry = encodeCommand(command, undefined, store.schema)
    store.apply(++index, decodeCommand(entry, store.schema), 1_800_000_000 + (index >> 12))
    store.flush()
  }
  write({ type: 'raise-format-level', level: newestLevel })
  write({ type: 'limit-health-history', bytesMax: 16 * 1_048_576 })
  for (let at = 0; at < instances; at++) write(registration(at, idsDiffer))
}

function restore(store: StateStore, bytes: Buffer): void {
  const restoring = store.restore()
  for (let at = 0; at < bytes.length; at += chunkBytes) restoring.add(bytes.subarray(at, at + chunkBytes))
  restoring.finish(instances + 3)
}

function heapBytes(): number {
  globalThis.gc?.()
  return process.memoryUsage().heapUsed
}

function processorUsOf(work: () => void): number {
  const before = process.cpuUsage()
  work()
  const { user, system } = process.cpuUsage(before)
  return user + system
}

function measure(store: StateStore, fill: () => void): Result {
  const before = heapBytes()
  const processorUs = processorUsOf(fill)
  const grown = heapBytes() - before
  const writeUs = processorUsOf(() => Array.from(store.snapshot()))
  return { processorUs, heapBytes: grown, writeUs }
}

/** With a lower level, so that the next snapshot has none either. */
function withoutBlocks(store: StateStore): Iterable<Buffer> {
  const frames: Frame[] = []
  const reader = new SnapshotReader(store.schema, (kind, body) => {
    frames.push([
      kind,
      kind === kinds.head ? { ...(body as Head), format: ruleLevels.snapshotBlocks - 1 } : body,
    ])
  })
  for (const chunk of store.snapshot()) reader.add(chunk)
  return encodeFrames(frames)
}

/** The registrations leave the files that the restores read. */
function run(step: string, folder: string, ids: string): Result {
  const store = newStore()
  if (step !== 'registrations') {
    const bytes = readFileSync(join(folder, step))
    return measure(store, () => restore(store, bytes))
  }
  const result = measure(store, () => register(store, ids === 'differ'))
  writeFileSync(join(folder, 'blocks'), Buffer.concat([...store.snapshot()]))
  writeFileSync(join(folder, 'frames'), Buffer.concat([...withoutBlocks(store)]))
  return result
}

function runApart(...words: readonly string[]): Result {
  const args = ['--expose-gc', '--max-semi-space-size=8', import.meta.filename, `--instances=${instances}`]
  // Bundles leave this part out.
  const env = { ...process.env, MSGPACKR_NATIVE_ACCELERATION_DISABLED: 'true' }
  return JSON.parse(execFileSync(process.execPath, [...args, ...words], { encoding: 'utf8', env })) as Result
}

function compare(folder: string, ids: string): void {
  const steps = ['registrations', 'frames', 'blocks']
  const all = Array.from({ length: rounds }, () => steps.map((step) => runApart(step, folder, ids)))
  for (const [at, step] of steps.entries()) {
    const each = (name: keyof Result): number =>
      median(all.map((results) => results[at]?.[name] ?? Number.NaN)) / instances
    const fileBytes = at === 0 ? '' : (readFileSync(join(folder, step)).length / instances).toFixed(0)
    const cells = [each('processorUs').toFixed(1), each('heapBytes').toFixed(0), fileBytes]
    console.log(`| ${[ids, step, ...cells, each('writeUs').toFixed(1)].join(' | ')} |`)
  }
}

const [step, given, ids] = process.argv.slice(2).filter((argument) => !argument.startsWith('--'))
if (step && given && ids) console.log(JSON.stringify(run(step, given, ids)))
else {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-bench-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  console.log(`For each of ${instances} instances with a check:\n`)
  console.log('| IDs | From | Processor, µs | Heap, bytes | File, bytes | Next snapshot, µs |')
  console.log(`|${' --- |'.repeat(6)}`)
  for (const each of ['repeat', 'differ']) compare(folder, each)
}
