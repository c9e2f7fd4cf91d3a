/** Each planted bug still fits the sources, and those with a plan in `mutations/` are still found. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { useSimulator } from './fixture.ts'
import { mutations } from './mutations.ts'
import { loadPlan } from './search/plan-file.ts'

const simulator = useSimulator()
const unedited = await simulator.build()
const worker = simulator.newWorker()
/** A process keeps the optimized code of only one bundle. */
const control = simulator.newWorker()
const seedsMax = 30

const planFileOf = (name: string): string => join(import.meta.dirname, 'mutations', `${name}.json`)
const names = Object.keys(mutations)

test.each(names.filter((name) => existsSync(planFileOf(name))))(
  'the simulator finds %s',
  { timeout: 600_000 },
  async (name) => {
    const bundles = await simulator.build(mutations[name])
    const saved = loadPlan(planFileOf(name))
    for (let seed = saved.seed; seed < saved.seed + seedsMax; seed++) {
      const plan = { ...saved, seed }
      const outcome = await worker.attempt({ plan, bundles })
      if (!outcome.violation) continue
      const without = await control.attempt({ plan, bundles: unedited })
      return expect(without.violation?.promise).not.toBe(outcome.violation.promise)
    }
    expect.fail(`${seedsMax} seeds of its plan do not find it`)
  },
)

test.each(names.filter((name) => !existsSync(planFileOf(name))))('%s can still be planted', async (name) => {
  expect((await simulator.build(mutations[name])).current).not.toBe(unedited.current)
})
