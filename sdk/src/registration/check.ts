import type { CheckDefinition } from '../records/catalog.ts'

/**
 * How the agent finds out whether the service is healthy:
 *
 * - `'tcp'`: it connects to the port every 10 s
 * - `'/health'`: it sends an HTTP request to this path every 10 s, and expects a status from 200 to 299
 * - `'grpc'`: it queries the standard gRPC health service every 10 s
 * - a function: it runs in this process every 10 s, and fails by throwing an error
 * - an object: a check in Consul's format, such as `{ HTTP: 'http://10.0.0.4:7000/', Interval: '5s' }`
 * - `false`: no check
 */
export type CheckOption = 'tcp' | 'grpc' | `/${string}` | (() => unknown) | CheckDefinition | false

export const intervalMs = 10_000

interface Checked {
  /** `address:port` of the service, for an agent on any host. */
  readonly host: string
  readonly removeAfter: string
  /** The port is certainly open. */
  readonly isListening: boolean
  readonly isSecure: boolean
}

export function checkOf(
  check: CheckOption,
  { host, removeAfter, isListening, isSecure }: Checked,
): CheckDefinition | undefined {
  if (check === false) return undefined
  const removal = { DeregisterCriticalServiceAfter: removeAfter }
  if (typeof check === 'object') return { ...removal, ...check }
  // The TTL tolerates two missed reports.
  if (typeof check === 'function') return { Name: 'reports its health', TTL: '30s', ...removal }
  const regular = { Interval: `${intervalMs / 1_000}s`, Timeout: '5s', ...removal }
  if (check.startsWith('/')) {
    const scheme = isSecure ? 'https' : 'http'
    // The certificate is for the name of the service, and the agent only knows the address.
    const tls = isSecure && { TLSSkipVerify: true }
    return { Name: `GET ${check}`, HTTP: `${scheme}://${host}${check}`, ...tls, ...regular }
  }
  // Clients need not wait for the first check.
  const state = isListening ? ({ Status: 'passing' } as const) : {}
  if (check === 'grpc') return { Name: 'is serving', GRPC: host, ...regular, ...state }
  if (check === 'tcp') return { Name: 'accepts connections', TCP: host, ...regular, ...state }
  throw new TypeError(
    `check: expected 'tcp', 'grpc', a path that begins with /, a function, an object or false, got ${JSON.stringify(check)}`,
  )
}
