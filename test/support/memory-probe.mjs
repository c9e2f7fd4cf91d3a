/** Loaded into an agent by `agent-memory.ts`. On SIGURG, it collects all garbage and writes what is left to a file. */
import { renameSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

let collect = globalThis.gc

/** V8 keeps machine code in its code spaces, and bytecode and the metadata of both in its trusted spaces. */
const codeBytes = () =>
  getHeapSpaceStatistics()
    .filter(({ space_name: name }) => /code|trusted/.test(name))
    .reduce((sum, { space_used_size: bytes }) => sum + bytes, 0)

async function report() {
  if (!collect) {
    setFlagsFromString('--expose-gc')
    collect = runInNewContext('gc')
  }
  collect()
  await nextTurn()
  // V8 frees buffers in the background, and finishes that before the next collection.
  collect()
  const { heapUsed, arrayBuffers, rss } = process.memoryUsage()
  const kept = {
    heap: heapUsed,
    code: codeBytes(),
    buffers: arrayBuffers,
    resident: rss,
    pool: Buffer.poolSize,
  }
  const file = join(tmpdir(), `proconsul-memory-${process.pid}`)
  writeFileSync(`${file}.new`, JSON.stringify(kept))
  renameSync(`${file}.new`, file)
}

process.on('SIGURG', () => void report())
