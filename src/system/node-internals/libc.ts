/**
 * Functions of the C library that Node.js does not offer, called through the experimental `node:ffi`. Each loader fails if this
 * system or this release of Node.js lacks its functions, so every caller must expect that.
 */
import { getBuiltinModule } from 'node:process'

const socket = { arguments: ['i32', 'i32', 'i32'], return: 'i32' } as const
const fcntl = { arguments: ['i32', 'i32', 'i32'], return: 'i32' } as const

/** For UDP sockets that receive and send many packets per call. */
export async function loadBatchCalls() {
  const { dlopen, getRawPointer } = await import('node:ffi')
  const { functions } = dlopen(null, {
    socket,
    fcntl,
    setsockopt: { arguments: ['i32', 'i32', 'i32', 'buffer', 'u32'], return: 'i32' },
    bind: { arguments: ['i32', 'buffer', 'u32'], return: 'i32' },
    recvmmsg: { arguments: ['i32', 'u64', 'u32', 'i32', 'u64'], return: 'i32' },
    sendmmsg: { arguments: ['i32', 'u64', 'u32', 'i32'], return: 'i32' },
    if_indextoname: { arguments: ['u32', 'buffer'], return: 'u64' },
  })
  return { functions, getRawPointer }
}

/** For Unix datagram sockets. */
export async function loadDatagramCalls() {
  const { dlopen } = await import('node:ffi')
  return dlopen(null, {
    socket,
    sendto: { arguments: ['i32', 'buffer', 'u64', 'i32', 'buffer', 'u32'], return: 'i64' },
  }).functions
}

/** For the addresses of all interfaces, and the memory in which the C library returns them. */
export function loadInterfaceCalls() {
  const ffi = getBuiltinModule('node:ffi')
  const { functions } = ffi.dlopen(null, {
    getifaddrs: { arguments: ['buffer'], return: 'i32' },
    freeifaddrs: { arguments: ['u64'], return: 'void' },
  })
  return { functions, memory: ffi }
}

export async function loadMallocTrim(): Promise<(padding: bigint) => unknown> {
  const { dlopen } = await import('node:ffi')
  return dlopen(null, { malloc_trim: { arguments: ['u64'], return: 'i32' } }).functions.malloc_trim
}

/** Needs Linux 5.11 and glibc 2.34. */
export function loadCloseRange(): (first: number, last: number, flags: number) => number {
  const library = getBuiltinModule('node:ffi').dlopen(null, {
    close_range: { arguments: ['u32', 'u32', 'i32'], return: 'i32' },
  })
  return (first, last, flags) => library.functions.close_range(first, last, flags)
}

export function loadFcntl(): (file: number, command: number, value: number) => number {
  const library = getBuiltinModule('node:ffi').dlopen(null, { fcntl })
  return (file, command, value) => library.functions.fcntl(file, command, value)
}

/** Ends the process without waiting for its threads. */
export function loadExit(): (code: number) => void {
  const library = getBuiltinModule('node:ffi').dlopen(null, { _exit: { arguments: ['i32'], return: 'void' } })
  return (code) => library.functions['_exit'](code)
}
