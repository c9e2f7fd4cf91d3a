/** Opens a connection through a SOCKS5 proxy. The proxy resolves names, as in Go. */
import type { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { type Address, formatAddress } from '../../base/address.ts'
import { dial } from '../dial/connect.ts'
import { userAndPassword } from './endpoints.ts'

export async function openSocks(url: URL, destination: Address, signal?: AbortSignal): Promise<Socket> {
  const { SocksClient } = await import('socks')
  const [userId, password] = userAndPassword(url)
  // The library would throw inside a listener of the socket, which stops the process.
  if ([destination.host, userId, password].some((text) => Buffer.byteLength(text) > 255))
    throw new Error('SOCKS5 allows 255 bytes for a host, a user and a password')
  const address = { host: url.hostname.replace(/^\[|\]$/g, ''), port: Number(url.port || 1080) }
  const socket = await dial(address, { signal })
  if (signal) addAbortSignal(signal, socket)
  // Errors reach the caller through the handshake, and later through the request.
  socket.on('error', () => {})
  try {
    const proxy = { ...address, type: 5, userId, password } as const
    await SocksClient.createConnection({ proxy, command: 'connect', destination, existing_socket: socket })
    return socket
  } catch (error) {
    socket.destroy()
    const reason = (error as Error).message
    // The library's error carries the password.
    // oxlint-disable-next-line preserve-caught-error
    throw socket.errored ?? new Error(`the proxy did not connect to ${formatAddress(destination)}: ${reason}`)
  }
}
