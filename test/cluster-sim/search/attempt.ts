/** Runs one plan in this process. */
import { simulate } from '../host/simulate.ts'
import type { Bundles, TraceEntry } from '../host/world.ts'
import type { Plan } from '../plan.ts'
import type { Report } from '../report.ts'
import { Run, type RunOptions } from '../run.ts'

export interface Attempt extends RunOptions {
  readonly plan: Plan
  readonly bundles: Bundles
}

export interface Outcome extends Report {
  readonly plan: Plan
  readonly hash: string
  readonly simulatedMs: number
}

/** Throws if the simulator itself fails. */
export async function attempt({ plan, bundles, ...options }: Attempt): Promise<Outcome> {
  let run: Run | undefined
  const onTrace = (entry: TraceEntry): void => run?.confirmations.note(entry)
  const simulation = { seed: plan.seed, bundles, ...(plan.settings.hasBusyServers && { onTrace }) }
  const { outcome, hash, simulatedMs } = await simulate(simulation, (world) => {
    run = new Run(world, plan, options)
    return run.live()
  })
  if ('error' in outcome && outcome.error.name !== 'BusyLoop')
    throw new Error(`seed ${plan.seed}: ${outcome.error.stack}`)
  if ('error' in outcome) run?.fail('no-crash', outcome.error.message)
  return { ...(run as Run).report, plan, hash, simulatedMs }
}
