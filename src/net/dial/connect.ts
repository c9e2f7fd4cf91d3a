/** Opens TCP connections. An attempt is never aborted for being slow. See DESIGN.md. */
import { connect, isIP, isIPv6, type IpcNetConnectOpts, type Socket, type TcpNetConnectOpts } from 'node:net'
import { lacksDescriptor } from '../../system/files/descriptors.ts'
import { lookup, type Lookup } from './lookup.ts'

export type Destination = Omit<TcpNetConnectOpts, 'lookup' | 'signal'> | Omit<IpcNetConnectOpts, 'signal'>

interface DialOptions {
  /** Aborts the lookup and the connection attempts with the signal's reason. Has no effect once the connection is open. */
  readonly signal?: AbortSignal | undefined
  readonly lookup?: Lookup | undefined
}

/** The delay before the next address is tried, as in Go. */
const nextAttemptMs = 300

/** Undefined for an IP address or a Unix socket. */
export function nameIn(destination: Destination): string | undefined {
  const { host, path } = destination as Partial<TcpNetConnectOpts & IpcNetConnectOpts>
  return path || isIP(host ?? '') ? undefined : host || 'localhost'
}

/** Only for an IP address or a Unix socket. The socket is still connecting. */
export function connectAddress(destination: Destination): Socket {
  const name = nameIn(destination)
  if (name !== undefined) throw new Error(`${name} is not an IP address`)
  return connect(destination)
}

/** Resolves with the first connection to any address of the host. The caller must listen for its errors immediately. */
export function dial(
  destination: Destination,
  { signal, lookup: find = lookup }: DialOptions = {},
): Promise<Socket> {
  const { promise, resolve, reject } = Promise.withResolvers<Socket>()
  const attempts: Socket[] = []
  const errors: Error[] = []
  let timer: NodeJS.Timeout | undefined
  let isOver = false
  const end = (outcome: Socket | Error): void => {
    isOver = true
    clearTimeout(timer)
    signal?.removeEventListener('abort', abort)
    for (const socket of attempts) if (socket !== outcome) socket.destroy()
    if (outcome instanceof Error) reject(outcome)
    else resolve(outcome)
  }
  const abort = (): void => end(signal?.reason as Error)
  const attemptNext = (all: readonly Destination[]): void => {
    clearTimeout(timer)
    const at = attempts.length
    const next = all[at]
    if (isOver || !next) return
    const socket = connectAddress(next)
    const fail = (error: Error): void => {
      errors[at] = error
      if (Object.keys(errors).length === all.length) end(mostInformative(errors))
      else attemptNext(all)
    }
    attempts.push(socket.on('error', fail).once('connect', () => end(socket.off('error', fail))))
    if (attempts.length < all.length) timer = setTimeout(attemptNext, nextAttemptMs, all)
  }
  if (signal?.aborted) return Promise.reject(signal.reason as Error)
  signal?.addEventListener('abort', abort)
  addressesOf(destination, find).then(attemptNext).catch(end)
  return promise
}

/** Alternates between IPv4 and IPv6, so that an unroutable family costs only one delay. */
async function addressesOf(destination: Destination, find: Lookup): Promise<readonly Destination[]> {
  const name = nameIn(destination)
  if (name === undefined) return [destination]
  const [preferred = [], others = []] = Map.groupBy(new Set(await find(name)), isIPv6).values()
  const inTurn = preferred.flatMap((host, at) => [host, ...others.slice(at, at + 1)])
  return [...inTurn, ...others.slice(preferred.length)].map((host) => ({ ...destination, host }))
}

/** Prefers the first address's error, unless this host cannot use its family. Running out of descriptors is not the target's fault. */
function mostInformative(errors: readonly NodeJS.ErrnoException[]): Error {
  const unusable = ['ENETUNREACH', 'EADDRNOTAVAIL', 'EAFNOSUPPORT']
  return (errors.find(lacksDescriptor) ??
    errors.find(({ code = '' }) => !unusable.includes(code)) ??
    errors[0]) as Error
}
