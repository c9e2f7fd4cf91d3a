/** `?near`: sorts lists by the distance from a node. */
import { routedHeader, type ClassifiedHandler } from '../../ports/route.ts'
import type { Authorizer } from '../../ports/access.ts'
import { roundTripMs } from '../../domain/coordinate.ts'
import type { StateReader } from '../../state/reader.ts'
import type { EncodedAnswer, Question } from './answers.ts'
import type { Call } from '../call.ts'
import { fairSemaphore, forEachInSteps, isShort } from '../../base/steps.ts'

const agentItself = /(^|&)near=_agent(?=&|$)/

/** Wraps a handler so that `_agent` means the node of this agent, wherever the request is handled. */
export function withOwnNode(handler: ClassifiedHandler, node: string): ClassifiedHandler {
  return (request) => {
    if (request.query === '' || !agentItself.test(request.query)) return handler(request)
    const query = request.query.replace(agentItself, `$1near=${encodeURIComponent(node)}`)
    return handler({ ...request, query })
  }
}

/**
 * Undefined if the order does not matter: coordinates of another datacenter are not comparable, and the order must not
 * reveal the position of a node that the caller may not see.
 */
export function nearOf({ query, request, rights }: Call): string | undefined {
  if (query.empty || request.headers[routedHeader] !== undefined) return undefined
  const near = query.first('near') || undefined
  return near !== undefined && rights.allows('node', 'read', near) ? near : undefined
}

/** Sorting takes memory for each row. */
const inTurn = fairSemaphore()

/** Sorted for each request, because coordinates change all the time and no query waits for that. */
export async function answerNear<T>(
  state: Pick<StateReader, 'coordinateOf'>,
  { query, nodeOf, encode, visible }: Question<T>,
  { near, viewer }: { readonly near: string; readonly viewer: Authorizer | undefined },
): Promise<EncodedAnswer> {
  const { index, value: all } = query.run()
  const value = viewer ? await visible.partFor(all, viewer) : all
  const isPartial = value !== all
  if (!state.coordinateOf(near) || !nodeOf || !Array.isArray(value)) {
    return { index, body: await encode(value), isPartial }
  }
  const distance = distanceFrom(near, state)
  const sort = (): Promise<readonly unknown[]> =>
    nearestFirst(value as readonly unknown[], (row) => distance((nodeOf as (row: unknown) => string)(row)))
  const rows = await (isShort(value.length) ? sort() : inTurn(viewer?.id ?? '', sort))
  return { index, body: await encode(rows as T), isPartial }
}

/** Rows at the same distance keep their order. */
export async function nearestFirst<Row>(
  rows: readonly Row[],
  distanceOf: (row: Row) => number,
): Promise<readonly Row[]> {
  const byDistance = new Map<number, Row[]>()
  await forEachInSteps(rows, (row) => {
    const distance = distanceOf(row)
    const others = byDistance.get(distance)
    if (others) others.push(row)
    else byDistance.set(distance, [row])
  })
  // Numbers alone are sorted ten times as fast as rows.
  const distances = Float64Array.from(byDistance.keys()).sort()
  return Array.from(distances, (distance) => byDistance.get(distance) as Row[]).flat()
}

/**
 * Distance of nodes, by name, in milliseconds. The estimate for a neighbour may be smaller than for the node itself.
 */
export function distanceFrom(
  near: string,
  state: Pick<StateReader, 'coordinateOf'>,
): (node: string) => number {
  const itself = near.toLowerCase()
  const from = state.coordinateOf(near)
  return (node) => {
    if (node.toLowerCase() === itself) return -1
    const to = from && state.coordinateOf(node)
    return (from && to && roundTripMs(from, to)) ?? Number.MAX_VALUE
  }
}
