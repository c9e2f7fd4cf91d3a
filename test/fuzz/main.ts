/**
 * `npm run fuzz -- --minutes=N` gives damaged bytes to everything that reads from outside, N minutes in all.
 * `--target=TEXT` chooses some; `--input=HEX` gives them just these bytes.
 */
import { parseArgs } from 'node:util'
import { Worker } from 'node:worker_threads'
import { targets, type Target } from './targets.ts'
import type { Assignment, Finding } from './worker.ts'

/** Honest inputs take microseconds. */
const hangMs = 10_000

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '1' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    target: { type: 'string', default: '' },
    input: { type: 'string' },
  },
})

function search(target: Target, seed: number, durationMs: number): Promise<Finding> {
  const progress = new Int32Array(new SharedArrayBuffer(8))
  const input = new Uint8Array(new SharedArrayBuffer(4_096))
  const assignment: Assignment = { target: target.name, seed, durationMs, progress, input }
  const worker = new Worker(new URL('worker.ts', import.meta.url), { workerData: assignment })
  let seen = -1
  const watch = setInterval(() => {
    const inputs = Atomics.load(progress, 0)
    if (inputs === seen) worker.emit('message', { inputs, trouble: 'it hangs' })
    seen = inputs
  }, hangMs)
  return new Promise<Finding>((resolve, reject) => {
    worker.on('message', resolve)
    worker.on('error', reject)
  })
    .then((finding) => {
      if (finding.trouble !== undefined)
        console.log(`given ${Buffer.from(input.subarray(0, progress[1])).toString('hex')}`)
      return finding
    })
    .finally(() => {
      clearInterval(watch)
      return worker.terminate()
    })
}

const chosen = targets.filter(({ name }) => name.includes(values.target))
if (chosen.length === 0) throw new Error(`no target is called like "${values.target}"`)
if (values.input !== undefined) {
  for (const target of chosen) await target.open()(Buffer.from(values.input, 'hex'))
  console.log('nothing happened')
} else {
  const durationMs = (Number(values.minutes) * 60_000) / chosen.length
  console.log(`seed ${values.seed}`)
  for (const target of chosen) {
    const { inputs, trouble } = await search(target, Number(values.seed), durationMs)
    console.log(`${target.name}: ${inputs} inputs, ${trouble ?? 'nothing found'}`)
    if (trouble !== undefined) process.exitCode = 1
  }
}
