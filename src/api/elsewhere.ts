/** Finds the datacenter that a request is for. */
import type { ClassifiedRequest } from '../ports/route.ts'
import { RegistryError } from '../base/failure.ts'
import { decodeBody, object, text } from '../records/decode.ts'
import { QueryString } from './query-string.ts'

const readDatacenter = object({ Datacenter: text }, { unknown: 'ignored' })

/** The other datacenter that a request is for; undefined if it is our own or unknown. */
export function elsewhere({ route, query, body }: ClassifiedRequest, here: string): string | undefined {
  const mayBeNamed = query.includes('dc=') || route.hasDatacenterInBody
  if (!mayBeNamed || route.coversAllDatacenters) return undefined
  try {
    const asked = new QueryString(query).first('dc') || here
    const datacenter = (route.hasDatacenterInBody && namedInBody(body, asked)) || asked
    return datacenter === here ? undefined : datacenter
  } catch (error) {
    // The handler reports the error.
    if (error instanceof RegistryError) return undefined
    throw error
  }
}

/** Agents register all the time, nearly always in the datacenter `usual`, so this case must be fast. */
function namedInBody(body: Buffer, usual: string): string | undefined {
  // Metadata may also have this name, and comes first.
  const found = body.toString('latin1').match(/"datacenter"\s*:\s*"[^"]+"/gi)
  const isUsual = (field: string): boolean => field.endsWith(`"${usual}"`)
  return found && !found.every(isUsual) ? decodeBody(body, readDatacenter).Datacenter : undefined
}
