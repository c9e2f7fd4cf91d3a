import type { Topic } from '../run/topic.ts'
import { apply } from '../spec/operations.ts'
import { emptyWorld } from '../spec/world.ts'
import { planOf, withoutMesh, type Plan, type Step } from './plan.ts'
import { isPossible } from './possible.ts'
import { run } from './run.ts'
import { Site } from './site.ts'

export const registry: Topic<Plan, Site> = {
  planOf,
  possible,
  outsideDefault: (plan) => ({ ...plan, steps: plan.steps.map(withoutMesh) }),
  site: (options) => new Site(options),
  run,
}

/** A deployment that lacks a step is none. */
function possible({ steps }: Plan): Step[] {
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
