/** Changes a peering for a request. */
import type { Call } from '../../../api/call.ts'
import { refuseForeign } from '../../../api/reading/read-options.ts'
import { failure } from '../../../base/failure.ts'
import type { ChangePeering, Peering } from '../state/peerings.ts'
import type { PeeringContext } from './context.ts'

const attemptsMax = 10

export type Decision = Pick<ChangePeering, 'verb' | 'id' | 'patch'>

/** The peering as the confirmed leader has it. */
export async function currentPeering(
  { registry, peerings }: PeeringContext,
  { request }: Call,
  name: string,
): Promise<Peering | undefined> {
  refuseForeign(request, registry.datacenter)
  await registry.readBarrier('default')
  return peerings.get(name)
}

/**
 * The rights for a change depend on the lists of the peering, so it applies only to the record that `decide` has seen.
 * The leader also stores states and timers in that record. If it was faster, `decide` runs again. Resolves with the
 * index of the change, or with undefined if `decide` wants none.
 */
export async function storePeering(
  { registry, peerings }: PeeringContext,
  name: string,
  decide: (before: Peering | undefined) => Decision | undefined,
): Promise<number | undefined> {
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const before = peerings.get(name)
    const decision = decide(before)
    if (!decision) return undefined
    const expected = before ? { modifyIndex: before.modifyIndex } : {}
    const { index, result } = await registry.write({ type: 'change-peering', name, expected, ...decision })
    if ('done' in result && result.done) return index
  }
  throw failure('api.busy', { reason: `the peering ${name} keeps changing` })
}

/** Rejects as a change would now, for example during a restore. No peering has this ID, so nothing is deleted. */
export async function requireWritable({ registry }: PeeringContext, name: string): Promise<void> {
  await registry.write({ type: 'change-peering', verb: 'delete', name, id: '' })
}

export const notFound = (name: string): Error =>
  failure('api.not-found', { reason: `Peering not found for ${JSON.stringify(name)}` })
