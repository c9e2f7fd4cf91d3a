/**
 * Measures the Raft log on a disk: synced writes of several entries, one after the other as in Raft, with and without
 * truncating old entries.
 *
 *     node bench/store.ts [--seconds=1] [--folder=/where/the/disk/is]
 */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { release, tmpdir } from 'node:os'
import { join } from 'node:path'
import { EntryType } from '../src/raft/core/types.ts'
import { DiskLog } from '../src/raft/store/disk-log.ts'

const option = (name: string, usual: string): string => {
  const given = process.argv.find((argument) => argument.startsWith(`--${name}=`))
  return given?.slice(name.length + 3) ?? usual
}
const seconds = Number(option('seconds', '1'))
const home = mkdtempSync(join(option('folder', tmpdir()), 'proconsul-bench-store-'))
/**
 * Number of entries that are truncated at once, and kept. Four times as often as on a server, to show an effect in a
 * short run.
 */
const keptBytes = 4 * 1_048_576

interface Work {
  readonly entryBytes: number
  readonly batch: number
  readonly trims: boolean
}

/** Time of each write in milliseconds. */
async function write(store: DiskLog, { entryBytes, batch, trims }: Work): Promise<number[]> {
  const { lastIndex } = await store.open()
  const data = randomBytes(entryBytes)
  const hard = { term: 1, votedFor: undefined }
  const kept = Math.ceil(keptBytes / entryBytes)
  const timesMs: number[] = []
  let last = lastIndex
  let forgotten = 0
  let trimming: Promise<void> | undefined
  const endMs = performance.now() + seconds * 1_000
  for (let nowMs = performance.now(); nowMs < endMs;) {
    const entries = Array.from({ length: batch }, (_, at) => {
      return { index: last + at + 1, term: 1, type: EntryType.command, data }
    })
    await store.persist({ hard, truncateFrom: undefined, entries, commit: last })
    last += batch
    if (trims && trimming === undefined && last - forgotten > 2 * kept) {
      forgotten = last - kept
      trimming = store.compact(forgotten).finally(() => (trimming = undefined))
    }
    const beganMs = nowMs
    nowMs = performance.now()
    timesMs.push(nowMs - beganMs)
  }
  await trimming
  return timesMs
}

async function measure(work: Work): Promise<string> {
  const folder = join(home, Object.values(work).join('-'))
  const store = new DiskLog(folder, { node: 'bench', cluster: 'bench' })
  const timesMs = (await write(store, work)).sort((a, b) => a - b)
  await store.close()
  rmSync(folder, { recursive: true })
  const perSecond = Math.round((timesMs.length * 1_000) / timesMs.reduce((sum, ms) => sum + ms, 0))
  const at = (share: number): string => `${timesMs[Math.floor(share * (timesMs.length - 1))]?.toFixed(2)} ms`
  const speeds = [perSecond, perSecond * work.batch].map((speed) => speed.toLocaleString('en'))
  const { entryBytes, batch, trims } = work
  const cells = [entryBytes, batch, trims ? 'yes' : 'no', ...speeds, at(0.5), at(0.99), at(1)]
  return `| ${cells.join(' | ')} |`
}

try {
  const [, disk = ''] = execFileSync('df', ['-PT', home], { encoding: 'utf8' }).split('\n')
  const [device, kind] = disk.split(/\s+/)
  console.log(`Node.js ${process.version}, Linux ${release()}, ${kind} on ${device}, every write synced\n`)
  console.log('| Bytes an entry | Entries a write | Forgets | Writes/s | Entries/s | Median | p99 | Worst |')
  console.log('| --- | --- | --- | --- | --- | --- | --- | --- |')
  for (const entryBytes of [128, 4_096]) {
    for (const trims of [false, true]) {
      for (const batch of [1, 16, 64, 256]) console.log(await measure({ entryBytes, batch, trims }))
    }
  }
} finally {
  rmSync(home, { recursive: true, force: true })
}
