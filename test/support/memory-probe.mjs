/** Loaded into an agent by `agent-memory.ts`. On SIGURG, it collects all garbage and writes what is left to a file. */
import { renameSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

let collect = globalThis.gc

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
  const kept = { heap: heapUsed, buffers: arrayBuffers, resident: rss, pool: Buffer.poolSize }
  const file = join(tmpdir(), `proconsul-memory-${process.pid}`)
  writeFileSync(`${file}.new`, JSON.stringify(kept))
  renameSync(`${file}.new`, file)
}

process.on('SIGURG', () => void report())
