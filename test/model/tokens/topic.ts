/** Deletes tokens that are in use, and compares the catalog and the calls of a gRPC program with the model. */
import { setTimeout as pause } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Difference, Outcome, Topic } from '../run/topic.ts'
import {
  applyToHost,
  firstHost,
  getsTraffic,
  services,
  type Host,
  type TokenOperation,
} from '../spec/tokens.ts'
import { planOf, possible, removals, type TokenPlan } from './plan.ts'
import { TokenSite } from './site.ts'

type Finding = Omit<Difference, 'step'>

/** A program without a token gets so long after each step to lose what it must keep. */
const holdMs = 500

/** A run ends at its first difference, because each step relies on what the catalog and the program had before. */
async function run(site: TokenSite, plan: TokenPlan, timeoutMs: number): Promise<Outcome> {
  const differences: Difference[] = []
  let [host, steps, answers] = [firstHost, 0, 0]

  const look = async (): Promise<Finding | undefined> => {
    for (const service of host.hasServers ? services : []) {
      answers++
      const seen = await site.health(service)
      const expected = { ...host.inCatalog[service], getsTraffic: getsTraffic(host, service) }
      const text = `is ${JSON.stringify(seen)} instead of ${JSON.stringify(expected)}`
      if (!isDeepStrictEqual(seen, expected)) return { subject: `${service} in the catalog`, text }
    }
    for (const service of site.hasProgram ? services : []) {
      answers++
      const ending = await site.call(service)
      if (!host.endings[service].includes(ending))
        return { subject: `a call to ${service}`, text: `has ${ending === 'failed' ? 'no' : 'an'} answer` }
    }
    return undefined
  }

  const agrees = async (): Promise<boolean> => {
    if (host.revoked.includes('program')) await pause(holdMs)
    const untilMs = performance.now() + timeoutMs
    for (let finding; (finding = await look()); await pause(100)) {
      if (performance.now() < untilMs) continue
      differences.push({ step: steps, ...finding })
      return false
    }
    return true
  }

  const takeAll = async (operations: readonly TokenOperation[]): Promise<boolean> => {
    for (const operation of operations) {
      steps++
      const before: Host = host
      host = applyToHost(before, operation)
      await site.perform(operation, before)
      if (!(await agrees())) return false
    }
    return true
  }

  const isComplete =
    (await agrees()) &&
    (await takeAll(plan.steps.map(({ operation }) => operation))) &&
    (await takeAll(removals(host)))
  return { steps, answers, differences, isComplete }
}

export const tokens: Topic<TokenPlan, TokenSite> = {
  planOf,
  possible,
  site: (options) => new TokenSite(options),
  run: (site, plan, _prefix, timeoutMs) => run(site, plan, timeoutMs),
}
