/** Decides which reads may share an upstream request, and which of them are identical. */
import { parseDurationMs } from '../../../base/duration.ts'
import type { ClassifiedRequest } from '../../../ports/route.ts'

export interface Read {
  readonly request: ClassifiedRequest
  /** Equal for reads to which a server would give the same response at the same moment. It includes the token. */
  readonly key: string
  /** The query without `index` and `wait`, so that a server responds immediately. */
  readonly query: string
  /** The index that the caller has; 0 unless this is a blocking query. */
  readonly index: number
  /** 0 if the caller did not specify a wait time. */
  readonly waitMs: number
}

const mayBlock = /(^|&)(index|wait)(=|&|$)/
/** Matches a percent-encoded parameter name, which the server could decode to `index`. */
const escapedName = /(^|&)[^=&%]*%/

/** Undefined if the request must reach a server as it is. The server also reports what is invalid. */
export function parseRead(request: ClassifiedRequest): Read | undefined {
  const { route, method, caller, query } = request
  // The agent's own requests have no caller. They are few, and some depend on getting the reply to exactly their request.
  if (!route.isShareable || method !== 'GET' || !caller || escapedName.test(query)) return undefined
  if (!mayBlock.test(query)) return { request, key: keyOf(request, query), query, index: 0, waitMs: 0 }
  const parts = query.split('&')
  const index = firstValue(parts, 'index')
  const wait = firstValue(parts, 'wait')
  const waitMs = wait === '' ? 0 : parseDurationMs(wait)
  if (!/^\d{0,15}$/.test(index) || waitMs === undefined) return undefined
  const rest = parts.filter((part) => !mayBlock.test(part)).join('&')
  const key = keyOf(request, rest)
  return { request, key, query: rest, index: Number(index), waitMs: Math.max(0, waitMs) }
}

function firstValue(parts: readonly string[], name: string): string {
  return parts.find((part) => part === name || part.startsWith(`${name}=`))?.slice(name.length + 1) ?? ''
}

/** HTTP allows no line break in any of the parts. */
function keyOf({ path, headers }: ClassifiedRequest, query: string): string {
  let key = `${path}?${query}`
  for (const name in headers) key += `\n${name}:${headers[name]}`
  return key
}
