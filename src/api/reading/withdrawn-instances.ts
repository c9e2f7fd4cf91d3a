/** How responses treat withdrawn instances, whose weight an override has set to 0. */
import { failure } from '../../base/failure.ts'
import { weightCheckId } from '../../domain/check-ids.ts'
import { candidateOf, followsWeights, listedIn, mayBeWithdrawn, worstStatus } from '../../domain/traffic.ts'
import type { Candidate, ShownWeights } from '../../domain/traffic.ts'
import type { CheckRecord, ServiceInstance } from '../../state/records.ts'
import type { QueryString } from '../query-string.ts'

interface Row extends Pick<ServiceInstance, 'protectedAs'> {
  readonly service: { readonly weights: ShownWeights }
  readonly checks: readonly { readonly status: string }[]
}

const asPassing = ({ service, checks, protectedAs }: Row): Candidate =>
  candidateOf(
    { status: worstStatus(checks), isProtected: protectedAs !== undefined, weights: service.weights },
    true,
  )

/** Most services have no such instance, and need no further look. */
export const hasWithdrawn = (rows: readonly Row[]): boolean =>
  rows.some(({ service }) => mayBeWithdrawn(service.weights))

/** Returns whether `?passing` leaves an instance out only for its weight. `answer` is what the request selects. */
export function leftOutOf<T extends Row>(answer: readonly T[]): (instance: T) => boolean {
  const isListed = listedIn(answer, asPassing)
  return (instance) =>
    mayBeWithdrawn(instance.service.weights) && asPassing(instance).standing !== 'out' && !isListed(instance)
}

/** Keyed by the instance, so that an export encodes it only once. */
const failing = new WeakMap<ServiceInstance, ServiceInstance>()

/**
 * For Consul's agents and servers, which take all instances and choose by status. A withdrawn instance gets a
 * critical check while others can take its traffic.
 */
export function failingWithdrawn(answer: readonly ServiceInstance[]): readonly ServiceInstance[] {
  // Only a passing instance replaces a withdrawn one, because we do not know whether the caller accepts warnings.
  if (!hasWithdrawn(answer) || !followsWeights(answer, asPassing)) return answer
  return answer.map((instance) => {
    if (!asPassing(instance).isWithdrawn) return instance
    const { protectedAs: _, ...unprotected } = instance
    return failing.getOrInsertComputed(instance, () => ({
      ...unprotected,
      checks: [...instance.checks, weightCheckOf(instance)],
    }))
  })
}

function weightCheckOf({ node, service }: ServiceInstance): CheckRecord {
  return {
    id: weightCheckId(service.id),
    name: 'Weight 0',
    status: 'critical',
    notes: 'An override has set the weight of this instance to 0, so it gets no traffic',
    output: '',
    node: node.name,
    serviceId: service.id,
    serviceName: service.name,
    serviceTags: service.tags,
    type: '',
    interval: '',
    timeout: '',
    definition: {},
    createIndex: service.createIndex,
    modifyIndex: service.modifyIndex,
  }
}

/** Whether the caller chooses by status itself, and asks for `failingWithdrawn`. */
export function wantsWithdrawnFailing(query: QueryString): boolean {
  const text = query.empty ? undefined : query.first('zero-weight')
  if (text === undefined || text === 'critical') return text !== undefined
  throw failure('api.bad-request', {
    reason: `Invalid value for ?zero-weight: ${JSON.stringify(text)}; use critical, or leave it out`,
  })
}
