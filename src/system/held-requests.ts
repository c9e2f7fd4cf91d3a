/**
 * Reserves memory for large requests in progress. Each is limited in size, but a blocking query retains its URL and parsed parameters for
 * minutes. Requests of ordinary size are not counted, so they are never rejected.
 */
import type { RegistryError } from '../base/failure.ts'
import { memory, type Owner, type Release } from './memory.ts'

/** Parsed parameters, such as a filter, take this many times their length. */
export const parsedFactor = 16
const freeBytes = 32_768
/** Bodies up to this size, such as check updates and locks, are never rejected for lack of memory. */
export const smallBodyBytesMax = 65_536
/** The heap overhead of each header. */
const headerBytes = 100

interface Head {
  readonly method?: string | undefined
  readonly path?: string | undefined
  readonly query?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** The memory that a request from another agent or thread uses while in progress. */
export function memoryOf({ method = '', path = '', query = '', headers = {} }: Head): number {
  let bytes = method.length + path.length + parsedFactor * query.length
  for (const name in headers) bytes += headerBytes + name.length + (headers[name] as string).length
  return bytes
}

/** Undefined for an ordinary request without `extraBytes`. */
export function holdRequest(
  memoryBytes: number,
  extraBytes = 0,
  owner: Owner = 'requests',
): Release | RegistryError | undefined {
  const bytes = Math.max(0, memoryBytes - freeBytes) + extraBytes
  return bytes > 0 ? memory.reserve(owner, bytes) : undefined
}
