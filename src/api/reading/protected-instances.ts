/** How responses show protected instances, which stay in use although they are failing. */
import { failure } from '../../base/failure.ts'
import { parseStatus } from '../../consul-json/check.ts'
import type { Authorizer } from '../../ports/access.ts'
import type { CheckStatus, ServiceInstance } from '../../state/records.ts'
import type { QueryString } from '../query-string.ts'
import { visibleInstances } from './visibility.ts'

export const protectedHeader = { 'X-Proconsul-Protected': 'true' } as const

export const isProtected = ({ protectedAs }: ServiceInstance): boolean => protectedAs !== undefined

/** Keyed by the lists that the state caches, so that each list is searched once per change rather than once per read. */
const protectedIn = new WeakMap<readonly ServiceInstance[], readonly ServiceInstance[]>()

/** Returns the header if the caller may see a protected instance. */
export function protectionHeaders(
  instances: readonly ServiceInstance[],
  viewer: Authorizer | undefined,
): typeof protectedHeader | undefined {
  // The list of an unknown service is a new one for each read.
  if (instances.length === 0) return undefined
  let found = protectedIn.get(instances)
  if (!found) protectedIn.set(instances, (found = instances.filter(isProtected)))
  if (found.length === 0) return undefined
  return !viewer || found.some((each) => visibleInstances.isShown(each, viewer)) ? protectedHeader : undefined
}

/** The worst status that the caller wants protected instances to show, if it specifies one. */
export function protectedStatusOf(query: QueryString): CheckStatus | undefined {
  const text = query.empty ? undefined : query.first('protect-status')
  if (text === undefined) return undefined
  const status = parseStatus(text)
  if (status) return status
  throw failure('api.bad-request', {
    reason: `Invalid value for ?protect-status: ${JSON.stringify(text)}; use passing, warning or critical`,
  })
}
