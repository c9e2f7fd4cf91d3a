/** Two plans of the registry take turns, each in its namespace. The faults of either hit both. */
import {
  Planner,
  withoutMesh,
  type Plan as RegistryPlan,
  type Step as RegistryStep,
} from '../registry/plan.ts'
import { isPossible } from '../registry/possible.ts'
import { isFault } from '../registry/user.ts'
import { Dice } from '../run/dice.ts'
import { apply, type Operation as RegistryOperation } from '../spec/operations.ts'
import { emptyWorld, type AgentName } from '../spec/world.ts'

/** One name begins with the other, as a careless comparison would need. */
export const pair = ['dev', 'dev2'] as const
export type Namespace = (typeof pair)[number]

export type Operation = RegistryOperation & {
  /** Without it, the operation concerns both. */
  readonly in?: Namespace
  /** A restore undoes the deletion of this namespace. */
  readonly revives?: Namespace
}

/** An external node with the name of an agent. */
export interface Namesake {
  readonly node: AgentName
  readonly hasCheck: boolean
  readonly hasAgentAddress: boolean
}

export interface Step extends RegistryStep {
  readonly operation: Operation
  /** Registered after the operation, unless it exists or the servers are away. */
  readonly namesake?: Namesake
}

export interface Plan extends RegistryPlan {
  readonly steps: readonly Step[]
}

const stepsPerRun = 70

export function planOf(seed: number, hasAccessControl: boolean): Plan {
  const dice = new Dice(seed)
  // With one seed, they choose the same nodes and kinds of operations, so that their IDs meet.
  const newPlanner = (): Planner => new Planner(new Dice(seed), hasAccessControl, false)
  const planners = { dev: newPlanner(), dev2: newPlanner() }
  // From here on they must differ, or a leak would show the right answer.
  const window = planners.dev2.dice.pick(['1s', '1h', '1h'])
  const steps: Step[] = []
  const add = (step: Step, author?: Namespace): void => {
    steps.push(step)
    for (const name of affectedBy(step)) if (name !== author) planners[name].follow(step.operation)
  }
  while (steps.length < stepsPerRun) {
    const name = dice.pick(pair)
    for (const step of planners[name].move().map(withoutMesh)) {
      const isShared = isFault(step.operation) || step.operation.type === 'maintain-node'
      add(isShared ? step : { ...step, operation: { ...step.operation, in: name } }, name)
    }
    if (steps.length > 10 && dice.chance(0.08)) add({ operation: drawLoss(dice, steps) })
  }
  return { seed, hasAccessControl, window, steps: steps.map((step) => withNamesake(dice, step)) }
}

function withNamesake(dice: Dice, step: Step): Step {
  if (!dice.chance(0.15)) return step
  const node = dice.pick<AgentName>(['a', 'a', 'a', 'b', 'b', 's1', 's2', 's3'])
  return { ...step, namesake: { node, hasCheck: dice.chance(0.5), hasAgentAddress: dice.chance(0.25) } }
}

function drawLoss(dice: Dice, steps: readonly Step[]): Operation {
  const isSaved = steps.some(({ operation }) => operation.type === 'save')
  return dice.pick<Operation>([
    { type: 'wipe-client', node: 'a' },
    { type: 'downgrade-client', node: 'a' },
    { type: 'recreate', in: dice.pick(pair), isNoticed: dice.chance(0.5) },
    isSaved ? { type: 'restore', revives: dice.pick(pair) } : { type: 'save' },
  ])
}

export const affectedBy = ({ operation }: Step): readonly Namespace[] =>
  operation.in ? [operation.in] : pair

/** A shortened plan claims no deployments, since they may lack a step. */
export function possible({ steps }: Plan): Step[] {
  const worlds = { dev: emptyWorld(), dev2: emptyWorld() }
  return steps.flatMap(({ endsDeployment: _endsDeployment, ...step }) => {
    const affected = affectedBy(step)
    if (!affected.every((name) => isPossible(worlds[name], step.operation))) return []
    for (const name of affected) worlds[name] = apply(worlds[name], step.operation) ?? worlds[name]
    return [step]
  })
}
