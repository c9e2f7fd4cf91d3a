/** The steps of a run in which tokens end, from its seed alone. */
import { Dice } from '../run/dice.ts'
import type { Plan, Step } from '../run/topic.ts'
import { applyToHost, firstHost, holders, services, type Host, type TokenOperation } from '../spec/tokens.ts'

export type TokenPlan = Plan<Step<TokenOperation>>

const stepsPerRun = 20

/** Each run deletes the tokens of only some holders. */
export function planOf(seed: number): TokenPlan {
  const dice = new Dice(seed)
  const losers = dice.some(holders, dice.pick([1, 2, 4]))
  const steps: Step<TokenOperation>[] = []
  let host = firstHost
  while (steps.length < stepsPerRun) {
    for (const operation of draw(dice, host, losers)) {
      if (!isPossible(host, operation)) continue
      steps.push({ operation, isQuiet: true })
      host = applyToHost(host, operation)
    }
  }
  return { seed, hasAccessControl: true, steps }
}

function draw(dice: Dice, host: Host, losers: Host['revoked']): TokenOperation[] {
  const [holder, service] = [dice.pick(losers), dice.pick(services)]
  if (dice.chance(host.revoked.includes(holder) ? 0.12 : 0.4))
    return [{ type: host.revoked.includes(holder) ? 'renew' : 'revoke', holder }]
  // An agent notices that its token is gone when it reads the catalog, as it does at its start.
  if (dice.chance(host.revoked.includes('agent') ? 0.15 : 0.04)) return [{ type: 'restart-agent' }]
  if (dice.chance(0.06))
    return [{ type: 'stop-servers' }, { type: 'restart-program' }, { type: 'start-servers' }]
  if (dice.chance(0.3)) return [{ type: 'maintain', service, isOn: !host.atAgent[service].isInMaintenance }]
  return [{ type: 'report', service, status: dice.pick(['passing', 'warning', 'critical']) }]
}

export function possible({ steps }: TokenPlan): Step<TokenOperation>[] {
  let host = firstHost
  return steps.filter(({ operation }) => {
    if (!isPossible(host, operation)) return false
    host = applyToHost(host, operation)
    return true
  })
}

function isPossible({ revoked, hasServers, knowsProgram }: Host, operation: TokenOperation): boolean {
  if (operation.type === 'restart-program')
    return !revoked.includes('program') && (hasServers || knowsProgram)
  if (operation.type === 'start-servers') return !hasServers
  if (!hasServers) return false
  if (operation.type === 'revoke') return !revoked.includes(operation.holder)
  if (operation.type === 'renew') return revoked.includes(operation.holder)
  // The end of maintenance removes a check, and the manual does not promise that without the token of the agent.
  return operation.type !== 'maintain' || operation.isOn || !revoked.includes('agent')
}

/** The operations that bring back the first host. The agent gets its token first. */
export function removals({ revoked, hasServers }: Host): TokenOperation[] {
  const losers = (['agent', 'program', ...services] as const).filter((each) => revoked.includes(each))
  return [
    ...(hasServers ? [] : [{ type: 'start-servers' } as const]),
    ...losers.map((holder) => ({ type: 'renew', holder }) as const),
    ...services.flatMap((service): TokenOperation[] => [
      { type: 'maintain', service, isOn: false },
      { type: 'report', service, status: 'passing' },
    ]),
    { type: 'restart-program' },
  ]
}
