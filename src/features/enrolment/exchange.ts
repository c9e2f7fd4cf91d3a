/** The one request that the server port takes from anybody: a line of JSON in each direction, over TLS. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { dial } from '../../net/dial/connect.ts'
import { parseAddress } from '../../base/address.ts'
import { connectTls } from '../../net/tls/sockets.ts'
import type { PoolMember } from '../../gossip/index.ts'
import type { TlsSettings } from '../../ports/tls.ts'
import { checkServer, serverName } from '../../rpc/agent-name.ts'
import { newcomer } from '../../rpc/credentials.ts'
import { contextOptions } from '../../rpc/tls-options.ts'
import type { Place } from './invitation.ts'

/** A host's request to enrol or to renew. TLS has proven its key. */
export interface Application {
  readonly name: string
  readonly nodeId: string
  readonly invitation?: { readonly id: string; readonly secret: string } | undefined
  readonly voucher?: Grant['voucher']
}

export interface Grant {
  readonly cluster: string
  /** The fingerprint of the key that the token and the voucher belong to. */
  readonly clusterKey: string
  readonly token: string
  /** Lets an ephemeral host return after it was forgotten. */
  readonly voucher?: { readonly invitation: string; readonly proof: string } | undefined
  /** The certificates to trust for servers, in PEM. */
  readonly authorities: readonly string[]
  /** In base64, the primary one first. */
  readonly gossipKeys: readonly string[]
  /** Counts the changes of those keys. */
  readonly generation: number
  /** `host:port` of the server ports, and of the gossip ports. */
  readonly servers: readonly string[]
  readonly gossipAddresses: readonly string[]
}

export interface Granted {
  readonly kind: 'granted'
  readonly grant: Grant
  /** The server has no contact with a leader. */
  readonly isStale: boolean
  /** The live servers and the time there, from which a host decides whether to follow another cluster. */
  readonly members: readonly PoolMember[]
  readonly nowMs: number
}

export interface Declined {
  /** `later`: ask again, at the `leader` if there is one. `unknown` is all that a stranger learns. */
  readonly kind: 'later' | 'unknown' | 'refused' | 'removed'
  readonly reason: string
  readonly leader?: string
  /** Only if the server knows the caller's key. */
  readonly cluster?: string | undefined
}

export type Answer = Granted | Declined

export const requestBytesMax = 16 * 1_024
export const connectionMsMax = 10_000
const answerBytesMax = 1_024 * 1_024

/** Sends nothing before the server has proven that it belongs to this place. */
export async function ask<Reply>(
  address: string,
  request: object,
  {
    datacenter,
    domain,
    tls,
    timeoutMs = 5_000,
  }: Place & { readonly tls: TlsSettings; readonly timeoutMs?: number },
): Promise<Reply> {
  const signal = AbortSignal.timeout(timeoutMs)
  const destination = parseAddress(address, 0)
  if (!destination) throw new Error('this is not an address')
  const plain = await dial(destination, { signal })
  const socket = connectTls({
    ...contextOptions(tls),
    socket: plain.on('error', () => {}),
    servername: newcomer + datacenter,
    checkServerIdentity: (_, certificate) => checkServer(serverName(datacenter, domain), certificate),
  })
  const abort = (): void => void socket.destroy(new Error(`no answer within ${timeoutMs / 1_000} s`))
  signal.addEventListener('abort', abort)
  try {
    const reply = receive(socket, answerBytesMax)
    await Promise.race([once(socket, 'secureConnect'), reply])
    socket.write(lineOf(request))
    return (await reply) as Reply
  } finally {
    signal.removeEventListener('abort', abort)
    socket.destroy()
  }
}

export const lineOf = (message: object): string => `${JSON.stringify(message)}\n`

export async function receive(socket: Socket, bytesMax: number): Promise<unknown> {
  const line = await new Promise<Buffer>((resolve, reject) => {
    const chunks: Buffer[] = []
    let bytes = 0
    socket.on('data', (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes > bytesMax) return void socket.destroy(new Error('the message is too long'))
      chunks.push(chunk)
      if (chunk.includes('\n')) resolve(Buffer.concat(chunks))
    })
    socket.on('error', reject)
    socket.on('close', () => reject(new Error('the connection was closed without an answer')))
  })
  return JSON.parse(line.toString())
}
