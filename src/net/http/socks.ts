/** Opens a connection through a SOCKS5 proxy (RFC 1928 and 1929). The proxy resolves names, as in Go. */
import type { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { dial } from '../dial/connect.ts'
import { type Address, formatAddress } from '../../base/address.ts'
import { parseIp } from '../../base/ip.ts'
import { userAndPassword } from './endpoints.ts'

const version = 5
const methods = { none: 0, password: 2 }
const addressTypes = { ipv4: 1, name: 3, ipv6: 4 }
const connectCommand = 1

const refusals: Readonly<Record<number, string>> = {
  2: 'its rules forbid it',
  3: 'network is unreachable',
  4: 'host is unreachable',
  5: 'connection refused',
}

export async function openSocks(proxy: URL, target: Address, signal?: AbortSignal): Promise<Socket> {
  const host = proxy.hostname.replace(/^\[|\]$/g, '')
  const socket = await dial({ host, port: Number(proxy.port || 1080) }, { signal })
  if (signal) addAbortSignal(signal, socket)
  // Errors reach the caller through `read`, and later through the request.
  socket.on('error', () => {})
  try {
    await logIn(socket, proxy)
    const port = [target.port >> 8, target.port & 0xff]
    socket.write(Buffer.from([version, connectCommand, 0, ...encodeHost(target.host), ...port]))
    const [, status = 0, , type] = await read(socket, 4)
    if (status !== 0) {
      const reason = refusals[status] ?? `status ${status}`
      throw new Error(`the proxy refused to connect to ${formatAddress(target)}: ${reason}`)
    }
    const [hostBytes = 0] =
      type === addressTypes.name ? await read(socket, 1) : [type === addressTypes.ipv4 ? 4 : 16]
    await read(socket, hostBytes + port.length)
    return socket
  } catch (error) {
    socket.destroy()
    throw error
  }
}

async function logIn(socket: Socket, proxy: URL): Promise<void> {
  const offered = proxy.username ? [methods.none, methods.password] : [methods.none]
  socket.write(Buffer.from([version, offered.length, ...offered]))
  const [spoken, method = -1] = await read(socket, 2)
  if (spoken !== version) throw new Error('the proxy does not speak SOCKS5')
  if (!offered.includes(method))
    throw new Error('the proxy needs another authentication method, such as a password')
  if (method === methods.none) return
  socket.write(Buffer.from([1, ...userAndPassword(proxy).flatMap(withLength)]))
  const [, status] = await read(socket, 2)
  if (status !== 0) throw new Error('the proxy rejected the user name or password')
}

function encodeHost(host: string): number[] {
  const ip = parseIp(host)
  if (!ip) return [addressTypes.name, ...withLength(host)]
  return [ip.length === 4 ? addressTypes.ipv4 : addressTypes.ipv6, ...ip]
}

function withLength(text: string): number[] {
  const bytes = Buffer.from(text)
  if (bytes.length > 255) throw new Error('SOCKS5 allows 255 bytes for a host, a user and a password')
  return [bytes.length, ...bytes]
}

/** Leaves later bytes in the socket. */
function read(socket: Socket, count: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const take = (): void => {
      const bytes = socket.read(count) as Buffer | null
      if (!bytes && !socket.destroyed) return
      socket.off('readable', take).off('close', take)
      if (bytes?.length === count) resolve(bytes)
      else reject(socket.errored ?? new Error('the proxy closed the connection'))
    }
    socket.on('readable', take).on('close', take)
    take()
  })
}
