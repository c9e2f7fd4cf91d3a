import { afterAll, expect, test } from 'vitest'
import { proconsul } from '../support/agent-process.ts'
import { environmentPrefix } from '../support/test-namespace.ts'
import { describeDifference, describeSteps, save } from './run/report.ts'
import { RealRunner } from './run/real-runner.ts'
import type { Plan } from './run/topic.ts'
import { planIn, topicNamed, type TopicName } from './topics.ts'

type RealTopic = Exclude<TopicName, 'namespaces' | 'peering'>

/** What the suite runs with `--full`. Without it, CI runs those of the tokens and the registry. */
export const seeds = {
  registry: { open: [3, 23], withAccessControl: [2, 250] },
  mesh: { open: [], withAccessControl: [1, 2, 77] },
  alarms: { open: [], withAccessControl: [1] },
  datacenters: { open: [1], withAccessControl: [] },
  tokens: { open: [], withAccessControl: [7, 279] },
} satisfies Record<RealTopic, Record<string, number[]>>

/** What `.ci/run --full` adds for the registry. They have no further kinds of operations, but other sequences and readers. */
export const deepSeeds = { open: [2, 21], withAccessControl: [19, 26] }

/** Runs that end early. Seed 77 is only there to send paths with `..` to an ingress gateway with a router. */
const stepsMax: Readonly<Record<string, number>> = { 'mesh 77': 11 }

/** The plan of a seed as the tests run it. */
export function shortened<Each extends Plan>(name: TopicName, plan: Each): Each {
  return { ...plan, steps: plan.steps.slice(0, stepsMax[`${name} ${plan.seed}`]) }
}

/** Far beyond what a slow, busy machine needs. */
const timeoutMs = 90_000

/** One test for each seed, on one cluster. A run must compare more than `answersPerStep`. */
export function testSeeds(
  name: RealTopic,
  hasAccessControl: boolean,
  answersPerStep: number,
  from: Readonly<Record<'open' | 'withAccessControl', readonly number[]>> = seeds[name],
): void {
  const topic = topicNamed(name)
  // Each other file covers servers without threads.
  const hasThreads = name === 'registry' && hasAccessControl
  const runner = new RealRunner(topic, { program: proconsul, hasThreads })
  const flags = `${hasAccessControl ? ' --acl' : ''}${hasThreads ? ' --threads' : ''}`
  afterAll(() => runner.stop())

  test.each<number>(from[hasAccessControl ? 'withAccessControl' : 'open'])(
    'every reader agrees with the model in the run with seed %i',
    async (seed) => {
      const plan = shortened(name, planIn(topic, seed, hasAccessControl))
      const again = `${environmentPrefix}npm run model -- --topic=${name} --seed=${seed} --runs=1${flags}`
      const fail = (problem: string): never => {
        const report = [problem, again, describeSteps(plan), runner.log].join('\n')
        console.log(report)
        return expect.fail(`${again}\nThe report is in ${save('report.txt', report)}\n${problem}`)
      }
      const { differences, answers, steps } = await runner
        .run(plan, timeoutMs)
        .catch((error: Error) => fail(error.stack ?? error.message))
      if (differences.length > 0) fail(differences.map(describeDifference).join('\n'))
      expect(answers).toBeGreaterThan(answersPerStep * steps)
    },
  )
}
