/** Leaves out steps for as long as a run still has the same difference. */
import { apply } from '../spec/operations.ts'
import { emptyWorld } from '../spec/world.ts'
import type { Plan, Step } from './plan.ts'
import { isPossible } from './possible.ts'
import type { Difference } from './run.ts'

/** `fails` runs a plan. It is not called after `untilMs`. */
export async function shrink(
  plan: Plan,
  { step, subject }: Difference,
  fails: (plan: Plan) => Promise<boolean>,
  untilMs: number,
): Promise<Plan> {
  const planOf = (steps: readonly Step[]): Plan => ({ ...plan, steps: runnable(steps), reader: subject })
  let steps = plan.steps.slice(0, step)
  for (let size = Math.ceil(steps.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let end = steps.length; end > 0 && performance.now() < untilMs; end -= size) {
      const fewer = possible(steps.toSpliced(Math.max(0, end - size), Math.min(size, end)))
      if (fewer.length < steps.length && (await fails(planOf(fewer)))) steps = fewer
    }
  }
  return planOf(steps)
}

/** Without the steps that have lost their subject. A deployment that lacks a step is none. */
function possible(steps: readonly Step[]): Step[] {
  let world = emptyWorld()
  const kept: Step[] = []
  for (const { endsDeployment, ...step } of steps) {
    if (!isPossible(world, step.operation)) continue
    world = apply(world, step.operation) ?? world
    kept.push(
      endsDeployment && isDeployment([...kept, step].slice(-endsDeployment.steps), endsDeployment.steps)
        ? { ...step, endsDeployment }
        : step,
    )
  }
  return kept
}

function isDeployment(steps: readonly Step[], count: number): boolean {
  const countOf = (type: string): number => steps.filter(({ operation }) => operation.type === type).length
  return countOf('register') === count / 2 && countOf('report') === count / 2
}

/** The last step is judged, and then the servers run, so that the run can clean up. */
function runnable(steps: readonly Step[]): Step[] {
  const judged = steps.map((step, at) => (at === steps.length - 1 ? { ...step, isQuiet: true } : step))
  return possible([...judged, { operation: { type: 'start-servers' } }])
}
