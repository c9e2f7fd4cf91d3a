/** `npm run mutate-cores -- [CORE …] [--names] [--sample=N] [--seed=N] [--survivors]` prints the mutants that a core's unit tests miss, and its score. See DESIGN.md. */
import { fork } from 'node:child_process'
import { hash } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { withProject } from '../../support/compiler.ts'
import { otherNames } from './names.ts'
import { cores, instrumentAll, type Core, type NamesByFile } from './table.ts'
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

async function score(name: string, job: Job, onlySurvivors: boolean): Promise<void> {
  const all = job.mutants
  const file = join(cache, `${name}${job.names ? '-names' : ''}.txt`)
  const earlier = onlySurvivors && existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  const verdicts = new Map<string, Verdict>(earlier.map((mutant) => [mutant, 'killed']))
  const open = (): readonly string[] => all.filter((mutant) => !verdicts.has(mutant))
  while (open().length > 0) await runWorker({ ...job, mutants: open() }, verdicts)
  const killed = all.filter((mutant) => verdicts.get(mutant) === 'killed')
  mkdirSync(cache, { recursive: true })
  writeFileSync(file, killed.join('\n'))
  const percent = ((100 * killed.length) / all.length).toFixed(1)
  console.log(`${name}: ${killed.length} of ${all.length} mutants killed, ${percent} %`)
}

function namesOf(core: Core): NamesByFile {
  const files = [...instrumentAll(core).keys()]
  return withProject('tsconfig.json', (project) =>
    Object.fromEntries(files.map((file) => [file, otherNames(project, file)])),
  )
}

/** Ranking by a hash keeps most of a sample when the sources change. */
function draw(mutants: readonly string[], count: number, seed: string): readonly string[] {
  const ranked = mutants.map((mutant) => ({ mutant, rank: hash('sha1', `${seed} ${mutant}`) }))
  const drawn = new Set(ranked.toSorted((a, b) => (a.rank < b.rank ? -1 : 1)).slice(0, count))
  return ranked.filter((each) => drawn.has(each)).map(({ mutant }) => mutant)
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    names: { type: 'boolean', default: false },
    sample: { type: 'string' },
    seed: { type: 'string', default: '1' },
    survivors: { type: 'boolean', default: false },
  },
})
if (!/^[1-9]\d*$/.test(values.sample ?? '1'))
  throw new Error(`invalid --sample=${values.sample}; use a number such as 10`)
const known = Object.keys(cores)
for (const name of positionals.length > 0 ? positionals : known) {
  if (!known.includes(name)) throw new Error(`there is no core "${name}"; choose from ${known.join(', ')}`)
  const core = cores[name] as Core
  const names = values.names ? namesOf(core) : undefined
  const all = [...instrumentAll(core, names).values()].flatMap(({ mutants }) => mutants)
  const mutants = draw(all, Number(values.sample ?? Infinity), values.seed)
  console.log(`${name}: trying ${mutants.length} of ${all.length} mutants`)
  await score(name, { core, names, mutants }, values.survivors)
}
