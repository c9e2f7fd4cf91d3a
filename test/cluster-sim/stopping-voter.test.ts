/** A partition that begins at one exact moment of a server's stop. */
import { expect, test } from 'vitest'
import { exampleOf, expectToPass } from './examples.ts'
import { useSimulator } from './fixture.ts'
import type { Step } from './plan.ts'
import { storyOf } from './search/story.ts'

const simulator = useSimulator()
const bundles = await simulator.build()
const worker = simulator.newWorker()

test('a voter that is cut off at its SIGTERM keeps voting for its successor', async () => {
  const plan = { ...exampleOf('stopping-voter-cut-off', 0), seed: 14 }
  const [replacement, cut] = plan.steps as [Step, Step]
  // Any change of the agent shifts the time of the signal, and who leads then. A fixed cut would soon miss it, and pass.
  const { story } = await worker.attempt({ plan: { ...plan, steps: [replacement] }, bundles })
  const signalMs = story.findLast(({ text }) => text.includes('s3 gets SIGTERM'))?.atMs ?? Number.NaN
  const steps = [replacement, { ...cut, server: 'first-server' as const, atMs: Math.floor(signalMs) - 10 }]
  const outcome = await worker.attempt({ plan: { ...plan, steps }, bundles })
  expect(storyOf(outcome)).toMatch(/(s\d) is cut off[^\n]*\n[^\n]*\1 gets SIGTERM/)
  expectToPass(outcome)
})
