/** Faults of docs/known-issues.md. Each test fails when its fault is gone. No search excuses them. */
import { expect, test } from 'vitest'
import { exampleOf } from './examples.ts'
import { useSimulator } from './fixture.ts'
import type { Step } from './plan.ts'
import { storyOf } from './search/story.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test('with seed 14, a voter that is cut off at its SIGTERM still loses the quorum', async () => {
  const plan = { ...exampleOf('stopping-voter-cut-off', 0), seed: 14 }
  const [replacement, cut] = plan.steps as [Step, Step]
  // Any change of the agent shifts the time of the signal, and who leads then. A fixed cut would soon miss it, and pass.
  const { story } = await worker.attempt({ plan: { ...plan, steps: [replacement] }, bundles })
  const signalMs = story.findLast(({ text }) => text.includes('s3 gets SIGTERM'))?.atMs ?? Number.NaN
  const steps = [replacement, { ...cut, server: 'first-server' as const, atMs: Math.floor(signalMs) - 10 }]
  const outcome = await worker.attempt({ plan: { ...plan, steps }, bundles })
  expect(storyOf(outcome)).toMatch(/(s\d) is cut off[^\n]*\n[^\n]*\1 gets SIGTERM/)
  const ifFixed = 'if this is fixed, expect the run to pass, and remove the known issue'
  expect(outcome.violation, ifFixed).toMatchObject({
    promise: 'converges',
    text: expect.stringContaining('No cluster leader'),
  })
})
