/** The last step of `services share`: waits until the name resolves, or finds out why it does not. */
import { performance } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Instance, Peering } from '../../../../sdk/src/gen/api.ts'
import { printable } from '../../../formats/printable.ts'
import type { AgentApi } from '../../agent-api.ts'
import { CliError, TransientCliError } from '../../cli-error.ts'
import type { Pair } from './pair.ts'
import { readPeering } from './requests.ts'

const waitMs = 30_000
const pollMs = 200

/** `consistent` keeps an agent from answering out of its cache. */
export const instancesOf = (api: AgentApi, service: string): Promise<readonly Instance[]> =>
  api.call('GET /v1/health/service/{service}', { path: { service }, query: { consistent: true } })

const isUsable = ({ Checks }: Instance): boolean => Checks.every(({ Status }) => Status !== 'critical')

/** Resolves with the instances that the target finds. */
export async function untilResolved(pair: Pair, service: string): Promise<readonly Instance[]> {
  const { source, target } = pair
  for (const endMs = performance.now() + waitMs; performance.now() < endMs; await sleep(pollMs)) {
    try {
      const instances = await instancesOf(target.api, service)
      if (instances.some(isUsable)) return instances
    } catch (error) {
      // Reads fail with status 500 until the first data of a new peering has arrived.
      if (!(error instanceof TransientCliError)) throw error
    }
  }
  const reason = printable(await whyUnresolved(pair, service))
  throw new CliError(
    `${service} does not resolve in ${target.namespace} after ${waitMs / 1_000} seconds: ${reason}\nIt stays shared from ${source.namespace}, and resolves once that is solved. To undo it, add -remove.`,
  )
}

export function importProblemOf({ StreamStatus }: Peering, service: string): string | undefined {
  return new Map(Object.entries(StreamStatus.ImportProblems ?? {})).get(service.toLowerCase())
}

async function whyUnresolved({ source, target }: Pair, service: string): Promise<string> {
  const halves = [
    await readPeering(target.api, target.peer),
    await readPeering(source.api, source.peer),
  ] as const
  const broken = halves.find(({ State }) => State !== 'ACTIVE')
  const error = halves.find(({ StreamStatus }) => StreamStatus.LastError)?.StreamStatus.LastError
  if (broken) return `the peering ${broken.Name} is ${broken.State}${error ? `: ${error}` : ''}`
  const problem = importProblemOf(halves[0], service)
  if (problem) return problem
  const instances = await instancesOf(source.api, service)
  if (instances.length === 0) return `${source.namespace} has no instance of it that this token may read`
  if (instances.some(({ Service }) => Service?.PeerName))
    return `it is a shared name in ${source.namespace} too, and imports are not passed on`
  if (!instances.some(isUsable)) return `all its instances in ${source.namespace} are critical`
  return `its instances have not arrived, or this token may not read them in ${target.namespace}`
}
