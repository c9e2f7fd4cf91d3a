/** Selects and sorts the instances for a prepared query. */
import { shuffle } from '../../base/random.ts'
import { distanceFrom, nearestFirst } from '../../api/reading/near.ts'
import { isProtected } from '../../api/reading/protected-instances.ts'
import type { RegistryContext } from '../../api/reading/registry-context.ts'
import type { Search } from './record.ts'
import type { Labels, ServiceInstance } from '../../state/records.ts'

type Test = (instance: ServiceInstance) => boolean

/** Whether the checks that the search looks at are good enough. Protection plays no part. */
export function healthy({ onlyPassing, ignoreCheckIds }: Search): Test {
  const ignored = new Set(ignoreCheckIds)
  return ({ checks }) =>
    checks.every(
      ({ id, status }) => ignored.has(id) || status === 'passing' || (status === 'warning' && !onlyPassing),
    )
}

/** Includes protected instances. */
export function wanted(search: Search): Test {
  const { nodeMeta = {}, serviceMeta = {} } = search
  const isHealthy = healthy(search)
  const tags = (search.tags ?? []).map((tag) => tag.toLowerCase())
  const forbidden = new Set(tags.filter((tag) => tag.startsWith('!')).map((tag) => tag.slice(1)))
  const required = [...new Set(tags.filter((tag) => !tag.startsWith('!')))]
  return (instance) => {
    const { node, service } = instance
    const isWell = isProtected(instance) || isHealthy(instance)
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
  /** Name of a node; empty: any order. */
  readonly near: string
  /** 0: no limit. */
  readonly limit: number
}

export interface Arranged {
  readonly rows: readonly ServiceInstance[]
  /** The distances of some instances are known and differ. */
  readonly isOrdered: boolean
}

/** Instances at the same distance are shuffled, so that callers spread over them. */
export async function arranged(
  instances: readonly ServiceInstance[],
  { near, limit }: Order,
  { random, registry: { state } }: Pick<RegistryContext, 'random' | 'registry'>,
): Promise<Arranged> {
  const shuffled = shuffle([...instances], random)
  const distance = near === '' ? (): number => 0 : distanceFrom(near, state)
  const distanceOf = ({ node }: ServiceInstance): number => distance(node.name)
  const rows = near === '' ? shuffled : await nearestFirst(shuffled, distanceOf)
  const [first, last] = [rows[0], rows.at(-1)]
  const isOrdered = first !== undefined && last !== undefined && distanceOf(first) !== distanceOf(last)
  return { rows: limit > 0 ? rows.slice(0, limit) : rows, isOrdered }
}
