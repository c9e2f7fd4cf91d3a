/** Linux system calls that Node.js does not offer, made through the experimental `node:ffi`. */
import type { Logger } from '../../base/logger.ts'
import { loadBatchCalls } from '../../system/node-internals/libc.ts'

type Call<Given extends unknown[]> = (...given: Given) => number

export interface System {
  readonly socket: Call<[family: number, type: number, protocol: number]>
  readonly setsockopt: Call<[file: number, level: number, option: number, value: Buffer, bytes: number]>
  readonly fcntl: Call<[file: number, command: number, value: number]>
  readonly bind: Call<[file: number, name: Buffer, bytes: number]>
  readonly recvmmsg: Call<[file: number, headers: bigint, count: number, flags: number, timeout: bigint]>
  readonly sendmmsg: Call<[file: number, headers: bigint, count: number, flags: number]>
  readonly if_indextoname: Call<[index: number, name: Buffer]>
  readonly getRawPointer: (memory: Buffer) => bigint
}

/** Rejects if this release of Node.js does not support the calls, or not in this form. */
export async function loadSystem(log: Logger): Promise<System> {
  const { functions, getRawPointer } = await loadBatchCalls()
  let isRefused = false
  /** After the first call that Node.js refuses, all calls return an error, like failed system calls. */
  const guard =
    <Given extends unknown[]>(call: (...given: Given) => unknown): Call<Given> =>
    (...given) => {
      if (isRefused) return -1
      try {
        const result = Number(call(...given))
        if (Number.isInteger(result)) return result
        throw new TypeError('a system call did not return a number')
      } catch (error) {
        isRefused = true
        logFallback(log, error)
        return -1
      }
    }
  return {
    socket: guard(functions.socket),
    setsockopt: guard(functions.setsockopt),
    fcntl: guard(functions.fcntl),
    bind: guard(functions.bind),
    recvmmsg: guard(functions.recvmmsg),
    sendmmsg: guard(functions.sendmmsg),
    if_indextoname: guard(functions.if_indextoname),
    getRawPointer: (memory) => BigInt(getRawPointer(memory)),
  }
}

export function logFallback(log: Logger, error: unknown): void {
  const reason = error instanceof Error ? error.message : String(error)
  log.info('node:ffi is not available, so DNS uses the slower UDP sockets of Node.js', { reason })
}
