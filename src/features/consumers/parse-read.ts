/** Decides which service or key a request reads. */
import { elsewhere } from '../../api/remote-datacenter.ts'
import { nameInPath } from '../../api/name-in-path.ts'
import { tokenOf } from '../../api/rights.ts'
import { RegistryError } from '../../base/failure.ts'
import { foldCase } from '../../state/topics.ts'
import { observerHeader, type ClassifiedRequest } from '../../ports/route.ts'
import { nameLengthMax, type Kind } from './protocol.ts'
import type { Read } from './reader-table.ts'

const withoutValues = /(^|&)(keys|history)(=|&|$)/
const recursive = /(^|&)recurse(=|&|$)/

/** Undefined unless the request reads instances or values of this datacenter. */
export function parseRead(request: ClassifiedRequest, datacenter: string): Read | undefined {
  const { route, query, caller, peer } = request
  const { consumes } = route
  if (!consumes || request.headers[observerHeader] !== undefined) return undefined
  let kind: Kind = consumes.kind
  if (query !== '') {
    if (elsewhere(request, datacenter) !== undefined || request.scope.peer !== undefined) return undefined
    if (kind === 'key' && withoutValues.test(query)) return undefined
    if (kind === 'key' && recursive.test(query)) kind = 'prefix'
  }
  const name = nameOf(request, kind)
  const secret = tokenOf(request)
  if (name === undefined || name.length > nameLengthMax || secret.length > nameLengthMax) return undefined
  if (peer) return { kind, name, via: 'agent', address: peer.address, secret }
  const via = consumes.isStream ? 'stream' : caller ? 'http' : 'watch'
  return { kind, name, via, address: caller?.remoteAddress ?? '', secret }
}

function nameOf(request: ClassifiedRequest, kind: Kind): string | undefined {
  try {
    const name = nameInPath(request)
    if (kind === 'service') return name === '' ? undefined : foldCase(name)
    const suffix = request.route.consumes?.suffix
    if (suffix === undefined) return name
    return name.endsWith(suffix) ? name.slice(0, -suffix.length) : undefined
  } catch (error) {
    // The handler reports the error.
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** The index that the caller already has, or 0 if the request does not continue a watch. */
export function knownIndex({ query, headers }: ClassifiedRequest): number {
  const text = headers['last-event-id'] ?? (query === '' ? undefined : /(?:^|&)index=(\d+)/.exec(query)?.[1])
  const index = text === undefined ? 0 : Number(text)
  return Number.isSafeInteger(index) && index > 0 ? index : 0
}
