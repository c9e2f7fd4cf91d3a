/** A leader that exports, and what its peer receives. */
import { decode, instancesIn, resourceTypes } from '../../../src/features/peering/protocol/messages.ts'
import type { Instance } from '../../../src/gen/subscribe/Instance.ts'
import type { CheckStatus, ServiceData } from '../../../src/state/index.ts'
import { aCheck, aNode, aService } from '../../state/builders.ts'
import { subscriptions } from './far-side.ts'
import { Leader, type FarEnd } from './world.ts'

export let leader: Leader

export const startLeader = (...flags: string[]): Leader => (leader = new Leader(...flags))

export function register(
  name: string,
  number: number,
  status?: CheckStatus,
  fields: Partial<ServiceData> = {},
  output = '',
): void {
  const service = aService({ id: `${name}-${number}`, name, ...fields })
  const checks = status ? [aCheck({ id: service.id, serviceId: service.id, status, output })] : []
  leader.registry.apply({ type: 'register', node: aNode(), skipNodeUpdate: false, service, checks })
}

export async function exporting(exports: string[], reads = true): Promise<FarEnd> {
  startLeader().accept('east', { exports }).lead()
  const far = leader.connect({ reads })
  await far.send(...subscriptions)
  return far
}

export const instancesOf = (message: Buffer): Instance[] =>
  [...instancesIn(message)].map((bytes) => decode('Instance', bytes as Buffer))

/** The resources since the last call: `[a,b]` for a list, and `a: a-1 passing` for a service. */
export async function news(far: FarEnd): Promise<string[]> {
  await leader.pass()
  return far.received.splice(0).flatMap(({ resource }) => {
    const value = (resource?.content?.value ?? Buffer.alloc(0)) as Buffer
    if (!resource) return []
    if (resource.type === resourceTypes.list) return `[${decode('Names', value).names ?? ''}]`
    const all = instancesOf(value).map(({ Service, Checks = [] }) =>
      [Service?.ID, ...Checks.map(({ Status }) => Status)].join(' '),
    )
    return `${resource.id}: ${all.join(', ')}`
  })
}
