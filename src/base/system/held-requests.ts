/**
 * Bounds the memory of long requests that are in progress. Each has a limit, but a blocking query keeps its address, and
 * what was made of it, for minutes. Requests of ordinary length are not counted, so they are never refused.
 */
import { getHeapStatistics } from 'node:v8'
import { failure, type RegistryError } from '../failure.ts'
import { processLocal } from './process-local.ts'

/** Parsed parameters, such as a filter, take this many times their length. */
export const parsedFactor = 16
const freeBytes = 32_768
/** What the heap needs for each header besides its characters. */
const headerBytes = 100

interface Head {
  readonly method?: string | undefined
  readonly path?: string | undefined
  readonly query?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
}

/** What a request of another agent or thread takes while it is in progress. */
export function memoryOf({ method = '', path = '', query = '', headers = {} }: Head): number {
  let bytes = method.length + path.length + parsedFactor * query.length
  for (const name in headers) bytes += headerBytes + name.length + (headers[name] as string).length
  return bytes
}

export class HeldRequests {
  readonly #bytesMax: number
  #bytes = 0

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax
  }

  /** Returns the refusal, or what ends the hold, which may be called again. Undefined for an ordinary request without `extraBytes`. */
  hold(memoryBytes: number, extraBytes = 0): RegistryError | (() => void) | undefined {
    let bytes = Math.max(0, memoryBytes - freeBytes) + extraBytes
    if (bytes <= 0) return undefined
    if (this.#bytes > 0 && this.#bytes + bytes > this.#bytesMax) {
      const reason = `requests with long addresses or headers, or many on one connection, already take ${this.#bytes} bytes of this agent's memory`
      return failure('api.busy', { reason })
    }
    this.#bytes += bytes
    return () => {
      this.#bytes -= bytes
      bytes = 0
    }
  }
}

/** All ports share the heap. */
export const heldRequests = processLocal(() => new HeldRequests(getHeapStatistics().heap_size_limit / 4))
