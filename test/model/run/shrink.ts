/** Leaves out steps for as long as a run still has the same difference. */
import type { Difference, Plan, Step, Topic } from './topic.ts'

/** `fails` runs a plan. It is not called after `untilMs`. */
export async function shrink(
  topic: Topic,
  plan: Plan,
  { step, subject }: Difference,
  fails: (plan: Plan) => Promise<boolean>,
  untilMs: number,
): Promise<Plan> {
  const planOf = (steps: readonly Step[]): Plan => ({ ...plan, steps: judged(steps), reader: subject })
  let steps = plan.steps.slice(0, step)
  for (let size = Math.ceil(steps.length / 2); size >= 1; size = Math.floor(size / 2)) {
    for (let end = steps.length; end > 0 && performance.now() < untilMs; end -= size) {
      const fewer = topic.possible({
        ...plan,
        steps: steps.toSpliced(Math.max(0, end - size), Math.min(size, end)),
      })
      if (fewer.length < steps.length && (await fails(planOf(fewer)))) steps = [...fewer]
    }
  }
  return planOf(steps)
}

const judged = (steps: readonly Step[]): Step[] =>
  steps.map((step, at) => (at === steps.length - 1 ? { ...step, isQuiet: true } : step))
