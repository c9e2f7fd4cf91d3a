/**
 * Compares agents with the model: `npm run model -- --minutes=N --seed=S`. Runs have the seeds S, S + 1 and so on.
 *
 *     --topic=mesh      registry (the default), mesh, alarms, datacenters, tokens, namespaces or peering
 *     --runs=N          stop after so many runs
 *     --simulated       on simulated agents: faster and repeatable, but without mesh, datacenters and threads
 *     --acl             with access control
 *     --threads         servers have threads for HTTP, and are read over HTTPS
 *     --release=0.12.0  run that release instead of the sources
 *     --patience=30     seconds for which a reader may disagree once things are quiet
 *     --keep-going      report every difference, and shrink none
 *     --replay=FILE     run the plan that a failed run has saved
 *
 * With TEST_NAMESPACE=dev in the environment, the topics registry and alarms run inside that namespace.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { buildBundles } from '../cluster-sim/host/bundle.ts'
import { lastRelease } from '../cluster-sim/host/world.ts'
import { setup } from '../support/build-bundle.ts'
import { oldRelease, type Release } from '../support/old-release.ts'
import { RealRunner } from './run/real-runner.ts'
import { describeDifference, describeSteps, save } from './run/report.ts'
import { shrink } from './run/shrink.ts'
import { SimulatedRunner } from './run/simulated-runner.ts'
import type { Difference, Plan, Runner } from './run/topic.ts'
import { planIn, topicNamed } from './topics.ts'

const { values } = parseArgs({
  options: {
    topic: { type: 'string', default: 'registry' },
    minutes: { type: 'string', default: '3' },
    seed: { type: 'string', default: String(Date.now() % 1_000_000) },
    runs: { type: 'string', default: 'Infinity' },
    patience: { type: 'string', default: '30' },
    simulated: { type: 'boolean', default: false },
    acl: { type: 'boolean', default: false },
    threads: { type: 'boolean', default: false },
    release: { type: 'string' },
    'keep-going': { type: 'boolean', default: false },
    replay: { type: 'string' },
  },
})

function numberOf(flag: 'minutes' | 'seed' | 'runs' | 'patience'): number {
  if (Number(values[flag]) > 0) return Number(values[flag])
  throw new Error(`--${flag}=${values[flag]} is not valid; give a number above 0`)
}

const [minutes, seed, runs, timeoutMs] = [
  numberOf('minutes'),
  numberOf('seed'),
  numberOf('runs'),
  1_000 * numberOf('patience'),
]
const topic = topicNamed(values.topic)
const shrinkingMs = 5 * 60_000
const total = { runs: 0, steps: 0, answers: 0, differences: 0 }

const { runner, summary, stop } = await (values.simulated || topic.isAlwaysSimulated
  ? simulatedAgents()
  : realAgents())
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => void finish(1))
try {
  if (values.replay) await attempt(JSON.parse(readFileSync(values.replay, 'utf8')) as Plan)
  else await search()
} catch (error) {
  console.error(error, `\nThe agents logged ${save('agents.log', runner.log)}`)
  await finish(1)
}
console.log(
  `${total.runs} runs, ${total.steps} steps, ${total.answers} answers, ${total.differences} differences${summary()}`,
)
await finish(total.differences === 0 ? 0 : 1)

interface BackEnd {
  readonly runner: Runner
  /** The end of the last line. */
  readonly summary: () => string
  readonly stop: () => Promise<void> | void
}

async function realAgents(): Promise<BackEnd> {
  if (values.release) process.env['PROCONSUL'] = oldRelease(values.release as Release)
  const removeBundle = await setup()
  const program = process.env['PROCONSUL'] as string
  const real = new RealRunner(topic, { program, hasThreads: values.threads })
  const growth = (): string[] =>
    Object.entries(real.memory.growth).map(([kind, bytes]) => `${kind} ${(bytes / 2 ** 20).toFixed(1)} MiB`)
  return {
    runner: real,
    summary: () => `; greatest growth: ${growth().join(', ')}`,
    stop: () => real.stop().then(() => removeBundle?.()),
  }
}

async function simulatedAgents(): Promise<BackEnd> {
  const { release = 'current' } = values
  if (topic.needs) refuse(`--topic=${values.topic} needs ${topic.needs}`)
  if (values.threads) refuse('--threads needs threads and TLS')
  if (release !== 'current' && release !== lastRelease) refuse(`--release=${release} needs real processes`)
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-model-'))
  const bundles = await buildBundles(folder, {
    releases: topic.isAlwaysSimulated ? [release, lastRelease] : [release],
  })
  return {
    runner: new SimulatedRunner(topic, bundles, release),
    summary: () => '',
    stop: () => rmSync(folder, { recursive: true }),
  }
}

function refuse(problem: string): never {
  console.error(`${problem}, which the simulated host does not have; remove --simulated`)
  process.exit(1)
}

async function search(): Promise<void> {
  const untilMs = performance.now() + minutes * 60_000
  while (total.runs < runs && performance.now() < untilMs) {
    const plan = planIn(topic, seed + total.runs, values.acl)
    const [first] = await attempt(plan)
    if (first && !values['keep-going']) return explain(plan, first)
  }
}

async function attempt(plan: Plan): Promise<readonly Difference[]> {
  const { steps, answers, differences, hash } = await runner.run(plan, timeoutMs)
  const counts = `${steps} steps, ${answers} answers, ${differences.length} differences`
  console.log(`seed ${plan.seed}: ${counts}${hash ? `, hash ${hash}` : ''}`)
  total.runs++
  total.steps += steps
  total.answers += answers
  total.differences += differences.length
  if (differences.length === 0) return []
  console.log(differences.map(describeDifference).join('\n'))
  console.log(`  The agents logged ${save('agents.log', `${describeSteps(plan)}\n${runner.log}`)}`)
  return differences
}

async function explain(plan: Plan, difference: Difference): Promise<void> {
  console.log('Looking for a shorter run with the first difference …')
  const fails = async (shorter: Plan): Promise<boolean> => {
    const { differences } = await runner.run(shorter, Math.min(timeoutMs, 5_000))
    return differences.some(({ subject }) => subject === difference.subject)
  }
  const shortest = await shrink(topic, plan, difference, fails, performance.now() + shrinkingMs)
  console.log(describeSteps(shortest))
  const file = save('plan.json', JSON.stringify(shortest))
  const flags = [
    values.simulated && '--simulated',
    values.threads && '--threads',
    values.release && `--release=${values.release}`,
  ]
  console.log(
    [`npm run model -- --topic=${values.topic} --replay=${file}`, ...flags].filter(Boolean).join(' '),
  )
}

async function finish(code: number): Promise<never> {
  await stop()
  process.exit(code)
}
