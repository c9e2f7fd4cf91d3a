/** Selects and sorts the instances for a prepared query. */
import { shuffle } from '../../base/random.ts'
import { candidateOf, listedIn, trafficWeights, worstStatus, type Candidate } from '../../domain/traffic.ts'
import { distanceFrom, nearestFirst } from '../../api/reading/near.ts'
import { localNodeOf } from '../../api/reading/peers.ts'
import { isProtected } from '../../api/reading/protected-instances.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import type { Search } from './record.ts'
import type { Labels, ServiceInstance } from '../../state/records.ts'

type Test = (instance: ServiceInstance) => boolean

/** Evaluates an instance using only the checks that the search does not ignore. */
function evaluatorOf({ onlyPassing, ignoreCheckIds }: Search): (instance: ServiceInstance) => Candidate {
  const ignored = new Set(ignoreCheckIds)
  return (instance) => {
    const { checks, service } = instance
    const status = worstStatus(ignored.size === 0 ? checks : checks.filter(({ id }) => !ignored.has(id)))
    return candidateOf({ status, isProtected: isProtected(instance), weights: service.weights }, onlyPassing)
  }
}

/** Tests whether an instance is healthy without protection. */
export function healthy(search: Search): Test {
  const evaluate = evaluatorOf(search)
  return (instance) => evaluate(instance).standing === 'healthy'
}

/** Includes protected instances. */
export function wanted(search: Search): Test {
  const { nodeMeta = {}, serviceMeta = {} } = search
  const evaluate = evaluatorOf(search)
  const tags = (search.tags ?? []).map((tag) => tag.toLowerCase())
  const forbidden = new Set(tags.filter((tag) => tag.startsWith('!')).map((tag) => tag.slice(1)))
  const required = [...new Set(tags.filter((tag) => !tag.startsWith('!')))]
  return (instance) => {
    const { node, service } = instance
    const isWell = evaluate(instance).standing !== 'out'
    if (!isWell || !hasAll(node.meta, nodeMeta) || !hasAll(service.meta, serviceMeta)) return false
    if (tags.length === 0) return true
    const own = new Set(service.tags.map((tag) => tag.toLowerCase()))
    return required.every((tag) => own.has(tag)) && ![...own].some((tag) => forbidden.has(tag))
  }
}

function hasAll(meta: Labels = {}, labels: Labels): boolean {
  return Object.entries(labels).every(([key, value]) => meta[key] === value)
}

export interface Order {
  /** The node to sort by distance from. If empty, any order is allowed. */
  readonly near: string
  /** The maximum number of instances, or 0 for no limit. */
  readonly limit: number
}

export interface SortedInstances {
  readonly rows: readonly ServiceInstance[]
  /** The distances of some instances are known and differ. */
  readonly isOrdered: boolean
}

/** Leaves out the instances that an override has withdrawn. Those at the same distance are shuffled, so that callers spread over them. */
export async function arranged(
  instances: readonly ServiceInstance[],
  search: Search,
  { near, limit }: Order,
  { random, registry: { state } }: Pick<RegistryContext, 'random' | 'registry'>,
): Promise<SortedInstances> {
  const shuffled = shuffle(instances.filter(listedIn(instances, evaluatorOf(search))), random)
  const distance = near === '' ? (): number => 0 : distanceFrom(near, state)
  const distanceOf = (instance: ServiceInstance): number => distance(localNodeOf(instance))
  const rows = near === '' ? shuffled : await nearestFirst(shuffled, distanceOf)
  const [first, last] = [rows[0], rows.at(-1)]
  const isOrdered = first !== undefined && last !== undefined && distanceOf(first) !== distanceOf(last)
  return { rows: limit > 0 && limit < rows.length ? limited(rows, search, limit) : rows, isOrdered }
}

/** Applies the limit, dropping instances that get no traffic first. The order is preserved. */
function limited(
  rows: readonly ServiceInstance[],
  search: Search,
  limit: number,
): readonly ServiceInstance[] {
  const weightOf = trafficWeights(rows, evaluatorOf(search))
  const takers = rows.filter((each) => weightOf(each) > 0)
  if (takers.length >= limit) return takers.slice(0, limit)
  let room = limit - takers.length
  return rows.filter((each) => weightOf(each) > 0 || room-- > 0)
}
