/** Changes modes, health and intentions in two datacenters, and compares calls and `explain` with the model. */
import { eventually } from '../../support/eventually.ts'
import { Dice } from '../run/dice.ts'
import type { RealMachines } from '../run/real-machines.ts'
import type { Difference, Outcome, Plan, Step, SiteOptions, Topic } from '../run/topic.ts'
import {
  applyToFederation,
  datacenters,
  endingIn,
  firstFederation,
  modes,
  parts,
  places,
  verdictIn,
  type Federation,
  type FederationOperation,
} from '../spec/datacenters.ts'
import { callers, FederationSite, type Caller } from './site.ts'

type FederationPlan = Plan<Step<FederationOperation>>

const stepsPerRun = 40

function planOf(seed: number, hasAccessControl: boolean): FederationPlan {
  const dice = new Dice(seed)
  const draw = (): FederationOperation => {
    if (dice.chance(0.1)) return { type: 'intend', isDenied: dice.chance(0.3) }
    if (dice.chance(0.45)) return { type: 'set-mode', place: dice.pick(places), mode: dice.pick(modes) }
    const [part, datacenter] = [dice.pick([...parts, 'gateway']), dice.pick(datacenters)]
    // Gateways matter only while calls fail over.
    return {
      type: 'report',
      part,
      datacenter,
      isUp: dice.chance(part === 'instance' && datacenter === 'east' ? 0.2 : 0.6),
    }
  }
  const first: FederationOperation = { type: 'report', part: 'instance', datacenter: 'east', isUp: false }
  const operations = [first, ...Array.from({ length: stepsPerRun - 1 }, draw)]
  return { seed, hasAccessControl, steps: operations.map((operation) => ({ operation, isQuiet: true })) }
}

/** They bring back the first state. */
const removals: readonly FederationOperation[] = [
  ...places.map((place) => ({ type: 'set-mode', place, mode: '' }) as const),
  ...parts.flatMap((part) =>
    datacenters.map((datacenter) => ({ type: 'report', part, datacenter, isUp: true }) as const),
  ),
  { type: 'intend', isDenied: false },
]

async function perform({ agents }: FederationSite, operation: FederationOperation): Promise<unknown> {
  if (operation.type === 'report')
    return agents[operation.datacenter].put(
      `/v1/agent/check/${operation.isUp ? 'pass' : 'fail'}/${operation.part}`,
    )
  const write = (Kind: string, Name: string, fields: object): Promise<string> =>
    agents.east.put('/v1/config', { Kind, Name, ...fields })
  if (operation.type === 'intend') {
    const Sources = [{ Name: '*', Action: operation.isDenied ? 'deny' : 'allow' }]
    return write('service-intentions', 'shop', { Sources })
  }
  const MeshGateway = { Mode: operation.mode }
  if (operation.place === 'global') return write('proxy-defaults', 'global', { MeshGateway })
  if (operation.place === 'destination') return write('service-defaults', 'shop', { MeshGateway })
  const UpstreamConfig = { Overrides: [{ Name: 'shop', MeshGateway }] }
  return Promise.all(callers.map((caller) => write('service-defaults', caller, { UpstreamConfig })))
}

/** Throws the difference. */
async function compare(site: FederationSite, federation: Federation, caller: Caller): Promise<true> {
  const endings = await Promise.all([site.call(caller), site.call(caller)])
  const expected = endingIn(federation)
  if (endings.some((each) => each !== expected))
    throw new Error(`ends at ${endings.join()} instead of ${expected}`)
  const question = `/v1/agent/connect/explain?source=${caller}&destination=shop`
  const explanation = await site.agents.east.get<{ Verdict: string }>(question)
  if (explanation.Verdict === verdictIn(federation)) return true
  throw new Error(`ends at ${expected}, but explain says ${JSON.stringify(explanation)}`)
}

async function run(site: FederationSite, plan: FederationPlan, timeoutMs: number): Promise<Outcome> {
  const asked = new Set(callers.filter((caller) => (plan.reader ?? caller) === caller))
  const differences: Difference[] = []
  let [federation, steps, answers] = [firstFederation, 0, 0]
  for (const operation of [...plan.steps.map((step) => step.operation), ...removals]) {
    steps++
    federation = applyToFederation(federation, operation)
    await perform(site, operation)
    for (const caller of asked) {
      try {
        await eventually('it agrees with the model', () => compare(site, federation, caller), timeoutMs)
        answers += 2
      } catch (error) {
        // A caller leaves after its first difference.
        asked.delete(caller)
        differences.push({ step: steps, subject: caller, text: (error as Error).message })
      }
    }
  }
  return { steps, answers, differences, isComplete: true }
}

export const betweenDatacenters: Topic<FederationPlan, FederationSite> = {
  needs: 'Envoy and TLS',
  planOf,
  possible: ({ steps }) => steps,
  site: (options: SiteOptions<RealMachines>) => new FederationSite(options),
  run: (site, plan, _prefix, timeoutMs) => run(site, plan, timeoutMs),
}
