/**
 * Measures what it costs a server to apply puts and to take snapshots of them, with and without versions of keys. Each case
 * runs in a process of its own, in turn.
 *
 *     node bench/state.ts [--puts=200000] [--rounds=5]
 */
import { execFileSync } from 'node:child_process'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { seededRandom } from '../src/base/random.ts'
import { decodeCommand, encodeCommand, StateStore, timeOf } from '../src/state/index.ts'

const option = (name: string, usual: number): number => {
  const given = process.argv.find((argument) => argument.startsWith(`--${name}=`))
  return given ? Number(given.slice(name.length + 3)) : usual
}

interface Case {
  readonly keys: number
  readonly valueBytes: number
  /** `limits.kv_versions` */
  readonly perKey: number
}

interface Result {
  /** Processor time of the main thread for a put, in microseconds. */
  readonly applyUs: number
  /** Of the main thread for its share of a snapshot. Under load, a server takes one whenever its log has grown enough. */
  readonly snapshotUs: number
  /** Of all threads, including those that collect garbage, and the creation of the log entry. */
  readonly allUs: number
  /** After a garbage collection. */
  readonly memoryBytes: number
}

const puts = option('puts', 200_000)
const rounds = option('rounds', 5)
/** Under heavy load; see `src/raft/driver/DESIGN.md`. */
const snapshotEveryBytesMin = 64 * 1_048_576
/** Of an entry in the log, besides key and value. */
const entryOverheadBytes = 80
/** Entries that arrive in one block of memory, as from the leader. */
const batch = 64

const sum = ({ user, system }: { readonly user: number; readonly system: number }): number => user + system
const median = (values: readonly number[]): number =>
  values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0

function usedBytes(): number {
  setFlagsFromString('--expose-gc')
  const collectGarbage = runInNewContext('gc') as () => void
  // The first one only finds the buffers whose memory the second one frees.
  for (let times = 0; times < 2; times++) collectGarbage()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}

function run({ keys, valueBytes, perKey }: Case): Result {
  const store = new StateStore([])
  store.apply(1, { type: 'raise-format-level', level: 3 })
  store.apply(2, { type: 'limit-key-versions', limits: { perKey, bytes: 8 * 1_048_576 } })
  const random = seededRandom(1)
  let index = 2
  const entry = (at: number): Buffer => {
    const value = Buffer.alloc(valueBytes, 'x')
    value.writeUInt32LE(at)
    const key = `bench/${random.below(keys)}`
    return encodeCommand({ type: 'kv-set', key, value, flags: 0, cas: undefined }, 1_700_000_000 + (at >> 13))
  }
  /** Returns the time of the main thread. */
  const apply = (count: number): number => {
    let spent = 0
    for (let done = 0; done < count; done += batch) {
      const entries = Array.from({ length: batch }, (_, at) => entry(index + at))
      const block = Buffer.concat(entries)
      const began = process.threadCpuUsage()
      let start = 0
      for (const { length } of entries) {
        const data = block.subarray(start, (start += length))
        store.apply(++index, decodeCommand(data), timeOf(data))
      }
      store.flush()
      spent += sum(process.threadCpuUsage(began))
    }
    return spent
  }
  /** Returns the time of the main thread for each put since the previous snapshot. */
  const takeSnapshot = (): number => {
    const began = process.threadCpuUsage()
    let size = 0
    for (const { length } of store.snapshot()) size += length
    const entryBytes = valueBytes + entryOverheadBytes
    return (sum(process.threadCpuUsage(began)) * entryBytes) / Math.max(snapshotEveryBytesMin, size)
  }
  const before = usedBytes()
  apply(puts / 2)
  // V8 compiles the code that creates them during the first few.
  for (let times = 0; times < 5; times++) takeSnapshot()
  const began = process.cpuUsage()
  const applyUs = apply(puts) / puts
  const allUs = sum(process.cpuUsage(began)) / puts
  const snapshotUs = takeSnapshot()
  return { applyUs, snapshotUs, allUs, memoryBytes: usedBytes() - before }
}

function runApart(given: Case): Result {
  const args = ['--max-semi-space-size=8', import.meta.filename, `--case=${JSON.stringify(given)}`]
  return JSON.parse(
    execFileSync(process.execPath, [...args, `--puts=${puts}`], { encoding: 'utf8' }),
  ) as Result
}

function compare(keys: number, valueBytes: number): void {
  const cases = [0, 20].map((perKey): Case => ({ keys, valueBytes, perKey }))
  const all = Array.from({ length: rounds }, () => cases.map(runApart))
  for (const [at, { perKey }] of cases.entries()) {
    const of = (name: keyof Result): number => median(all.map((results) => results[at]?.[name] ?? 0))
    const times = (['applyUs', 'snapshotUs', 'allUs'] as const).map((name) => of(name).toFixed(1))
    const cells = [...times, (of('memoryBytes') / 1e6).toFixed(1)]
    console.log(`| ${[keys, valueBytes, perKey, ...cells].join(' | ')} |`)
  }
}

const given = process.argv.find((argument) => argument.startsWith('--case='))
if (given) console.log(JSON.stringify(run(JSON.parse(given.slice('--case='.length)) as Case)))
else {
  console.log('| Keys | Bytes | Versions | Apply, µs | Snapshot, µs | All threads, µs | Memory, MB |')
  console.log('| --- | --- | --- | --- | --- | --- | --- |')
  for (const valueBytes of [128, 4_096]) for (const keys of [10, 10_000]) compare(keys, valueBytes)
}
