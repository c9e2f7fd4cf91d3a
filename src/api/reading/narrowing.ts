/** Parameters that filter rows: `?tag`, `?passing`, `?node-meta`. */
import { failure } from '../../base/failure.ts'
import type { Answer, CatalogLists, NodeWithServices, Query, StateReader } from '../../state/reader.ts'
import type { CheckStatus, ListedCheck, NodeRecord, ServiceInstance } from '../../state/records.ts'
import { checksOf } from '../../state/shared-lists.ts'
import { parseFlag } from '../../formats/parse-flag.ts'
import type { QueryString } from '../query-string.ts'
import { isProtected, protectedStatusOf } from './protected-instances.ts'

export interface Narrowing<Row> {
  /** Identifies the filter in cache keys; empty if every row matches. */
  readonly form: string
  keep(row: Row): boolean
}

const everything: Narrowing<unknown> = { form: '', keep: () => true }

/** All tags (ignoring case) and all node metadata must match. */
export function instancesWanted(query: QueryString): Narrowing<ServiceInstance> {
  if (!query.has('tag') && !query.has('node-meta')) return everything
  const tags = [...new Set(query.all('tag').map((tag) => tag.toLowerCase()))]
  const nodes = nodesWanted(query)
  if (tags.length === 0)
    return nodes.form === '' ? everything : { ...nodes, keep: ({ node }) => nodes.keep(node) }
  return {
    form: `${JSON.stringify(tags)}${nodes.form}`,
    keep: ({ node, service }) => hasAllTags(service.tags, tags) && nodes.keep(node),
  }
}

export interface HealthNarrowing extends Narrowing<ServiceInstance> {
  /** The worst status that protected instances show; undefined if their metadata decides. */
  readonly protectedAs?: CheckStatus
  /** Then `leftOutOf` applies to the instances that match. */
  readonly isPassingOnly?: true
}

const allPass = ({ checks }: ServiceInstance): boolean => checks.every(({ status }) => status === 'passing')

/** Like `instancesWanted`, but with `?passing` all checks must also pass, unless the instance is protected. */
export function healthyInstancesWanted(query: QueryString): HealthNarrowing {
  const wanted = instancesWanted(query)
  const asked = protectedStatusOf(query)
  if (query.empty || !passingOnly(query)) {
    return asked ? { ...wanted, form: `as ${asked}${wanted.form}`, protectedAs: asked } : wanted
  }
  return {
    form: `passing${asked ?? ''}${wanted.form}`,
    keep: (found) => (allPass(found) || isProtected(found)) && wanted.keep(found),
    protectedAs: asked ?? 'passing',
    isPassingOnly: true,
  }
}

function passingOnly(query: QueryString): boolean {
  const value = query.first('passing')
  if (value === undefined) return false
  const passing = value === '' ? true : parseFlag(value)
  if (passing === undefined) throw failure('api.bad-request', { reason: 'Invalid value for ?passing' })
  return passing
}

export function nodesWanted(query: QueryString): Narrowing<NodeRecord> {
  const pairs = query.all('node-meta')
  if (pairs.length === 0) return everything
  const labels = pairs.map((pair) => {
    const colon = pair.indexOf(':')
    return colon < 0 ? ([pair, ''] as const) : ([pair.slice(0, colon), pair.slice(colon + 1)] as const)
  })
  return {
    form: JSON.stringify(labels),
    keep: ({ meta }) => labels.every(([name, value]) => meta?.[name] === value),
  }
}

export interface NarrowedChecks {
  readonly query: Query<readonly ListedCheck[]>
  /** Whether a row of the latest result matches. */
  keep(check: ListedCheck): boolean
}

/** Only the checks on matching nodes. */
export function checksWanted(
  state: StateReader,
  query: QueryString,
  all: Query<readonly ListedCheck[]>,
): NarrowedChecks {
  const checks = inOwnTurn(all, state)
  const { form, keep } = nodesWanted(query)
  if (form === '') return { query: checks, keep: () => true }
  let names: ReadonlySet<string> = new Set()
  let imported: ReadonlySet<ListedCheck> = new Set()
  const onNodes = joined(form, [checks, state.nodes()], ([found, nodes]) => {
    names = new Set(nodes.filter(keep).map(({ name }) => name))
    // An imported node may have the name of a local one, with other metadata.
    imported = new Set(
      state.discoveredLists.imports().flatMap((each) => (keep(each.node) ? checksOf(each) : [])),
    )
    return found
  })
  return {
    query: overriding(onNodes, { peering: () => all.peering?.() }),
    keep: (check) => (check.peer ? imported.has(check) : names.has(check.node)),
  }
}

/** A spread would freeze the topics, which may change with the result. */
function overriding<T>(query: Query<T>, own: Pick<Query<T>, 'prepare' | 'peering'>): Query<T> {
  return {
    key: query.key,
    get topics() {
      return query.topics
    },
    run: () => query.run(),
    prepare: () => query.prepare?.(),
    peering: () => query.peering?.(),
    ...own,
  }
}

/** The lists agree with the reads of shared names, unless `?local` asks for the catalog alone. */
export const listsWanted = (state: StateReader, query: QueryString): CatalogLists =>
  query.has('local') ? state : state.discoveredLists

/** Above this number of nodes, assembling their checks takes a millisecond or more. */
const fewNodes = 500

/** Long lists that are requested concurrently are built one at a time. Lists that are already built need not wait. */
function inOwnTurn<T>(query: Query<T>, state: StateReader): Query<T> {
  let isFirst = state.nodes().run().value.length > fewNodes
  const prepare = (): Iterable<unknown> | undefined => {
    const mustWait = isFirst && query.isReady?.() !== true
    isFirst = false
    return query.prepare?.() ?? (mustWait ? [undefined] : undefined)
  }
  return overriding(query, { prepare })
}

/** All nodes with their services, for answers that only show names and tags of services. */
export function taggedNodes(lists: CatalogLists): Query<readonly NodeWithServices[]> {
  const nodes = lists.nodesWithServices()
  const changes = lists.tagsOrNodesChanged()
  return {
    key: changes.key,
    get topics() {
      return changes.topics
    },
    prepare: () => nodes.prepare?.(),
    run: () => lazyAnswer(changes.run().index, () => nodes.run().value),
  }
}

/** Combines two queries into one. The index of its answer is the newer of theirs. */
export function joined<A, B, T>(
  form: string,
  [a, b]: readonly [Query<A>, Query<B>],
  join: (values: readonly [A, B]) => T,
): Query<T> {
  return {
    key: `${a.key} ${b.key} ${form}`,
    // A query's topics may change with its result.
    get topics() {
      return [...a.topics, ...b.topics]
    },
    prepare() {
      const steps = [a.prepare?.(), b.prepare?.()].filter((each) => each !== undefined)
      return steps.length > 0 ? oneByOne(steps) : undefined
    },
    run() {
      const one = a.run()
      const other = b.run()
      return lazyAnswer(Math.max(one.index, other.index), () => join([one.value, other.value]))
    },
  }
}

/**
 * Computes the value on demand, because most callers only need the index, and only once, because `read` may read the state,
 * which changes while the part that a caller may see is selected.
 */
function lazyAnswer<T>(index: number, read: () => T): Answer<T> {
  let known: { readonly value: T } | undefined
  return {
    index,
    get value() {
      known ??= { value: read() }
      return known.value
    },
  }
}

function* oneByOne(lists: readonly Iterable<unknown>[]): Generator<unknown> {
  for (const steps of lists) yield* steps
}

/** `wanted` is in lower case. Usually it has one tag or none, for which a set is not worth building. */
function hasAllTags(tags: readonly string[], wanted: readonly string[]): boolean {
  if (wanted.length <= 2) return wanted.every((each) => tags.some((tag) => tag.toLowerCase() === each))
  const own = new Set(tags.map((tag) => tag.toLowerCase()))
  return wanted.every((each) => own.has(each))
}
