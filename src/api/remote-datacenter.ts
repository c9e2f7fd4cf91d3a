/** Finds the datacenter that a request is for. */
import type { OtherServers } from '../ports/registry.ts'
import { withoutCaller, type ApiReply } from '../ports/request.ts'
import { routedHeader, type ClassifiedRequest } from '../ports/route.ts'
import { RegistryError } from '../base/failure.ts'
import { decodeBody, object, text } from '../records/decode.ts'
import { QueryString } from './query-string.ts'

const readDatacenter = object({ Datacenter: text }, { unknown: 'ignored' })

/** The other datacenter that a request is for; undefined if it is our own or unknown. */
export function elsewhere({ route, scope, body }: ClassifiedRequest, here: string): string | undefined {
  if (route.coversAllDatacenters) return undefined
  const asked = scope.datacenter ?? here
  try {
    const datacenter = (route.hasDatacenterInBody && namedInBody(body, asked)) || asked
    return datacenter === here ? undefined : datacenter
  } catch (error) {
    // The handler reports the error.
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** Agents register all the time, nearly always in the datacenter `local`, so this case must be fast. */
function namedInBody(body: Buffer, local: string): string | undefined {
  // Metadata may also have this name, and comes first.
  const found = body.toString('latin1').match(/"datacenter"\s*:\s*"[^"]+"/gi)
  const isLocal = (field: string): boolean => field.endsWith(`"${local}"`)
  return found && !found.every(isLocal) ? decodeBody(body, readDatacenter).Datacenter : undefined
}

/** Forwards a request for records that all datacenters share to the primary datacenter. */
export async function askInPrimary(
  servers: OtherServers,
  primary: string,
  request: ClassifiedRequest,
): Promise<ApiReply> {
  const { status, headers, body } = await servers.inDatacenter(primary, withoutCaller(fromHere(request)))
  // Removes the index of the write, which belongs to another log.
  return { status, headers, body }
}

/**
 * The same request, without the datacenter for which it was sent here. Requests that name none are not changed, so that two
 * datacenters that each consider the other the primary do not forward them forever.
 */
function fromHere(request: ClassifiedRequest): ClassifiedRequest {
  const { scope } = request
  if (scope.datacenter === undefined) return request
  const query = new QueryString(request.query).without(['dc']).toString()
  const { [routedHeader]: _, ...headers } = request.headers
  return { ...request, headers, query, scope: { ...scope, datacenter: undefined } }
}
