/** Where a listener accepts connections, and why it cannot. */
import { formatAddress, type Address } from '../../base/address.ts'
import type { SocketRights } from './socket-file.ts'

/** An address, or a Unix domain socket for local clients. `port` 0: any free one. */
export type ListenAddress = Address | { readonly file: string; readonly rights: SocketRights }

type Problems = Readonly<Record<string, readonly [cause: string, remedy: string]>>

const listenProblems: Problems = {
  EADDRINUSE: ['another process is using it', 'stop that process, or choose another port with -http-port'],
  EACCES: ['this user may not use the port', 'choose one above 1023 with -http-port'],
  EADDRNOTAVAIL: ['this host does not have the address', 'set one of its addresses with -client'],
}

/** Explanations of listen errors for Unix domain sockets. */
const fileProblems: Readonly<Record<string, string>> = {
  EADDRINUSE:
    'a file with this name exists and is not a socket; remove it, or choose another name in addresses.http',
  EACCES: 'its directory must exist and be writable by this user',
}

/** `remedy` replaces the advice for the ordinary ports. */
export function cannotListen(
  place: ListenAddress & { readonly remedy?: string },
  isTls: boolean,
  { code = '', message }: NodeJS.ErrnoException,
): string {
  if ('file' in place) return `the HTTP API cannot listen on ${place.file}: ${fileProblems[code] ?? message}`
  const [cause = message, usual] = listenProblems[code] ?? []
  const remedy = place.remedy ?? (isTls ? usual?.replace('-http-port', '-https-port') : usual)
  return `the HTTP API cannot listen on ${formatAddress(place)}: ${cause}${remedy ? `; ${remedy}` : ''}`
}
