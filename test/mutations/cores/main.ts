/** `npm run mutants -- [CORE …] [--survivors] [--every=N]` prints the mutants that a core's unit tests miss, and its score. See DESIGN.md. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { cores, instrumentAll, type Core } from './table.ts'
import type { Job, Progress, Verdict } from './worker.ts'

const cache = 'node_modules/.cache/mutants'
/** Ends the loops that never yield. */
const mutantMsMax = 30_000

/** Adds verdicts until the worker exits. A mutant that takes it down is killed. */
async function runWorker(job: Job, verdicts: Map<string, Verdict>): Promise<void> {
  const worker = fork(join(import.meta.dirname, 'worker.ts'), {
    env: { ...process.env, UPDATE: '', NODE_COMPILE_CACHE: 'node_modules/.cache/tests' },
    execArgv: ['--no-warnings'],
  })
  let running: string | undefined
  let watchdog: NodeJS.Timeout | undefined
  worker.on('message', ([mutant, verdict]: Progress) => {
    running = mutant
    verdicts.set(mutant, verdict ?? 'killed')
    watchdog = watchdog?.refresh() ?? setTimeout(() => worker.kill('SIGKILL'), mutantMsMax)
    if (verdict && verdict !== 'killed') console.log(`${verdict} ${mutant}`)
  })
  worker.send(job)
  const [code] = await once(worker, 'close')
  clearTimeout(watchdog)
  if (running === undefined) throw new Error('the tests must pass first; run npm test -- unit')
  if (code !== 0) console.log(`restarting after ${running}`)
}

async function score(name: string, core: Core, onlySurvivors: boolean, every: number): Promise<void> {
  const all = [...instrumentAll(core).values()]
    .flatMap(({ mutants }) => mutants)
    .filter((_, at) => at % every === 0)
  const file = join(cache, `${name}.txt`)
  const earlier = onlySurvivors && existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  const verdicts = new Map<string, Verdict>(earlier.map((mutant) => [mutant, 'killed']))
  const open = (): readonly string[] => all.filter((mutant) => !verdicts.has(mutant))
  while (open().length > 0) await runWorker({ core, mutants: open() }, verdicts)
  const killed = all.filter((mutant) => verdicts.get(mutant) === 'killed')
  mkdirSync(cache, { recursive: true })
  writeFileSync(file, killed.join('\n'))
  const percent = ((100 * killed.length) / all.length).toFixed(1)
  console.log(`${name}: ${killed.length} of ${all.length} mutants killed, ${percent} %`)
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { survivors: { type: 'boolean', default: false }, every: { type: 'string', default: '1' } },
})
if (!/^[1-9]\d*$/.test(values.every))
  throw new Error(`invalid --every=${values.every}; use a number such as 10`)
const names = Object.keys(cores)
for (const name of positionals.length > 0 ? positionals : names) {
  if (!names.includes(name)) throw new Error(`there is no core "${name}"; choose from ${names.join(', ')}`)
  await score(name, cores[name] as Core, values.survivors, Number(values.every))
}
