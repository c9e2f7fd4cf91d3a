/** The two ends of a call. Instances that behave alike are judged once. */
import { faultOf, lacksAgent } from './health.ts'
import { valueOf, type Facts, type Instance } from './facts.ts'
import {
  programsOf,
  runningOf,
  streamsOf,
  unseen,
  type Program,
  type Running,
} from '../xds/status/running.ts'

export interface Party {
  readonly role: 'caller' | 'receiver'
  /** The instance that represents the whole group. */
  readonly instance: Instance
  readonly instances: readonly Instance[]
  readonly running: Running
  readonly programs: readonly Program[]
}

export function runningAs({ streams }: Facts, instance: Instance): Running {
  if (instance.isLocal) return runningOf(streamsOf(instance, valueOf(streams) ?? []))
  return instance.report?.running ?? unseen
}

/** `settingsOf` returns an instance's other relevant settings. This agent's instances come first. */
export function partiesOf(
  facts: Facts,
  role: Party['role'],
  all: readonly Instance[],
  settingsOf: (instance: Instance) => unknown,
): Party[] {
  const keyOf = (each: Instance): string =>
    JSON.stringify([
      each.isLocal && each.id,
      [each.kind, each.service, each.report, faultOf(each)?.isDown ?? false, lacksAgent(each)],
      settingsOf(each),
    ])
  const sorted = all.toSorted((a, b) => Number(b.isLocal) - Number(a.isLocal))
  return [...Map.groupBy(sorted, keyOf).values()].map((instances) => {
    const instance = instances[0] as Instance
    const running = runningAs(facts, instance)
    return { role, instance, instances, running, programs: programsOf(instance.kind, running, role) }
  })
}
