/** The plans in `examples/`. Each shows one fault. */
import { readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect } from 'vitest'
import { expectedFailures } from './expected-failures.ts'
import type { Plan } from './plan.ts'
import type { Outcome } from './search/attempt.ts'
import { loadPlan } from './search/plan-file.ts'
import { storyOf } from './search/story.ts'

const folder = join(import.meta.dirname, 'examples')

export const openFaults = Object.keys(expectedFailures).filter((name) => !expectedFailures[name]?.fixedIn)
export const fixedFaults = readdirSync(folder)
  .map((file) => basename(file, '.json'))
  .filter((name) => !openFaults.includes(name))

/** Each `timing` gives the same steps another seed. */
export function exampleOf(name: string, timing: number): Plan {
  const plan = loadPlan(join(folder, `${name}.json`))
  return { ...plan, seed: plan.seed + timing }
}

export function expectToPass(outcome: Outcome): void {
  const isCutShort = outcome.expected.some((name) => expectedFailures[name]?.endsRun)
  expect(outcome.violation || isCutShort ? storyOf(outcome) : '').toBe('')
}
