/**
 * Reserves memory for large requests in progress. Each is limited in size, but a blocking query retains its URL and parsed parameters for
 * minutes. Requests of ordinary size are not counted, so they are never rejected.
 */
import type { RegistryError } from '../base/failure.ts'
import { memory, type Owner, type Release } from './memory.ts'

const freeBytes = 32_768
/** Bodies up to this size, such as check updates and locks, are never rejected for lack of memory. */
export const smallBodyBytesMax = 65_536
/** The heap overhead of each header. */
const headerBytes = 100

/** Up to this length, parameters are mostly names, and filters are shared between requests. */
const ordinaryLength = 2_048

/** The memory of parameters once they are parsed. A long filter of short comparisons compiles to over 50 times its length. */
export const parsedBytesOf = (length: number): number =>
  16 * Math.min(length, ordinaryLength) + 64 * Math.max(0, length - ordinaryLength)

interface Head {
  readonly method?: string | undefined
  readonly path?: string | undefined
  readonly query?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** The memory that a request from another agent or thread uses while in progress. */
export function memoryOf({ method = '', path = '', query = '', headers = {} }: Head): number {
  let bytes = method.length + path.length + parsedBytesOf(query.length)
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
