/**
 * `npm run simulate-raft -- --seed=N` replays one seed, and `--count=N --from=N` searches for seeds that
 * fail. `--shrink` searches for the mildest conditions in which a seed still fails, and
 * `--scenario=JSON` replays it with those. `--replay=FILE` passes the inputs that a server recorded
 * before it violated an invariant to a new core.
 */
import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { seededRandom } from '../../src/base/random.ts'
import { describeRecording, parseRecording, replayRecording } from './recording.ts'
import { runSeeds } from './run-seeds.ts'
import { shrink } from './shrink.ts'
import { simulate, type Outcome } from './simulate.ts'
import { drawScenario, type Scenario } from './scenario.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    from: { type: 'string' },
    count: { type: 'string' },
    scenario: { type: 'string' },
    shrink: { type: 'boolean' },
    replay: { type: 'string' },
  },
})
process.exitCode = (await run()) ? 0 : 1

async function run(): Promise<boolean> {
  if (values.replay !== undefined) return replayFile(values.replay)
  return values.seed === undefined ? search() : replay(Number(values.seed))
}

function replayFile(file: string): boolean {
  const recording = parseRecording(readFileSync(file, 'utf8'))
  const broken = replayRecording(recording)
  console.log(describeRecording(recording))
  console.log(broken ?? `This core violates no invariant. The server violated one: ${recording.failure}`)
  return broken === undefined
}

async function search(): Promise<boolean> {
  const { from = '1', count = '1000' } = values
  const beganMs = performance.now()
  let seen = 0
  let failed = 0
  await runSeeds({ from: Number(from), count: Number(count) }, (outcome) => {
    seen++
    if (outcome.violation === undefined) return true
    failed++
    report(outcome)
    return true
  })
  const seconds = (performance.now() - beganMs) / 1_000
  const rate = (seen / seconds).toFixed(1)
  console.log(`${seen} seeds, ${failed} failed, ${seconds.toFixed(1)} s, ${rate} seeds/s`)
  return failed === 0 && seen === Number(count)
}

async function replay(seed: number): Promise<boolean> {
  const change = JSON.parse(values.scenario ?? '{}') as Partial<Scenario>
  const outcome = await simulate(seed, change)
  report(outcome)
  if (outcome.violation === undefined) return true
  if (values.shrink !== true) return false
  const drawn = { ...drawScenario(seededRandom(seed)), ...change }
  const mildest = await shrink(drawn, async (scenario) => {
    const { violation } = await simulate(seed, scenario)
    return violation !== undefined
  })
  report(await simulate(seed, mildest), mildest)
  return false
}

function report({ seed, violation, trace }: Outcome, scenario?: Scenario): void {
  console.log(`seed ${seed}: ${violation ?? 'passed'} (${trace})`)
  if (violation === undefined) return
  console.log(
    `  replay: npm run simulate-raft -- --seed=${seed}${scenario ? ` --scenario='${JSON.stringify(scenario)}'` : ''}`,
  )
}
