export interface Address {
  readonly host: string
  readonly port: number
}

export const loopback = '127.0.0.1'
export const wildcard = '0.0.0.0'

/** Other addresses of 127.0.0.0/8 can be those of machines. */
export const isLoopback = (host: string): boolean => host === loopback || host === '::1'

export const isWildcard = (host: string): boolean => host === wildcard || host === '::'

export function socketError(syscall: string, code: string, address?: Address): Error {
  if (!address) return Object.assign(new Error(`${syscall} ${code}`), { code, syscall })
  const { host, port } = address
  return Object.assign(new Error(`${syscall} ${code} ${host}:${port}`), {
    code,
    syscall,
    address: host,
    port,
  })
}
