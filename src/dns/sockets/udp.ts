/** DNS over UDP. */
import { createSocket, type RemoteInfo } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { formatAddress, isAnyAddress, type Address } from '../../base/address.ts'
import { failure } from '../../base/failure.ts'
import type { Logger } from '../../base/logger.ts'
import type { Batch, Exchange, Sender } from './batch.ts'
import { serveWildcard } from './wildcard.ts'
import type { Responder } from '../responder.ts'
import { system } from '../../system/system.ts'

export interface ServingParts {
  readonly responder: Pick<Responder, 'answer' | 'answerLater'>
  readonly log: Logger
  /** The advice if the address is not available. By default, it is for the ordinary port. */
  readonly remedy?: string | undefined
}

export const ordinaryRemedy = 'see -dns-port'

export interface UdpParts extends ServingParts {
  /** Undefined if Node.js handles all packets. */
  readonly batch: Batch | undefined
}

type Found = (error: null, address: string, family: number) => void

/**
 * Replies are sent to IP addresses, so no lookup is needed. Without this function, each reply would wait for
 * a turn of the event loop. `options` may be omitted.
 */
function noLookup(address: string, options: unknown, found?: Found): void {
  const done = found ?? (options as Found)
  done(null, address, isIPv6(address) ? 6 : 4)
}

/** Buffers a burst of several hundred queries. The kernel may grant less. */
const recvBufferSize = 262_144
/**
 * Limit in bytes for replies that a slow network has not taken yet.
 * Further ones would be late, and are dropped.
 */
const sendQueueMax = 1_048_576

/**
 * Resolves with a function that stops the socket. Node reads at most 32 packets before other work has its turn. Packets that do not fit
 * into the socket's buffer meanwhile are dropped, so replies are never late. With `batch`, each of these packets also drains the packets
 * queued behind it. With `isShared`, other sockets of ours use the same port, and the result is undefined if the host no longer has the
 * address, or cannot use it yet.
 */
export async function serveUdp(
  { responder, batch, log, remedy = ordinaryRemedy }: UdpParts,
  { host, port }: Address,
  isShared: boolean,
): Promise<(() => Promise<void>) | undefined> {
  const close = batch && isAnyAddress(host) && serveWildcard(batch, responder, { host, port })
  if (close) return async () => close()
  const socket = createSocket({
    type: isIPv6(host) ? 'udp6' : 'udp4',
    recvBufferSize,
    lookup: noLookup as never,
    ...(isShared && system.network.udpSharing),
  })
  let isOpen = true
  const send = (reply: Buffer, { port, address }: Sender): void => {
    // Only forged packets come from port 0.
    if (isOpen && port > 0 && socket.getSendQueueSize() < sendQueueMax) socket.send(reply, port, address)
  }
  const exchange: Exchange = {
    send,
    answer: (packet, sender) => responder.answer(packet, false, sender),
    answerLater(packet, from) {
      void responder.answerLater(packet, false, from.address).then((reply) => send(reply, from))
    },
  }
  const fd = batch?.bind({ host, port }, isShared)
  socket.on('message', (packet: Buffer, from: RemoteInfo) => {
    const reply = exchange.answer(packet, from.address)
    if (reply === 'later') exchange.answerLater(packet, from)
    else if (reply) send(reply, from)
    if (batch && fd !== undefined) batch.exchange(fd, exchange)
  })
  isOpen = await new Promise<boolean>((resolve, reject) => {
    socket.once('error', (error: NodeJS.ErrnoException) => {
      if (isShared && error.code === 'EADDRNOTAVAIL') return resolve(false)
      // Where sockets cannot share a port, the wildcard socket answers for this address too.
      const isCovered = isShared && !system.network.udpSharing && !isAnyAddress(host)
      if (isCovered && error.code === 'EADDRINUSE') return resolve(false)
      const reason = `cannot answer DNS on ${formatAddress({ host, port })} (UDP): ${error.message}; ${remedy}`
      reject(failure('agent.cannot-start', { reason }))
    })
    socket.bind(fd === undefined ? { port, address: host } : { fd }, () => resolve(true))
    if (fd !== undefined) batch?.keepPort(fd)
  })
  socket.on('error', (error) => log.warn('error on a DNS socket', { error: error.message }))
  const stop = (): Promise<void> => {
    isOpen = false
    return new Promise((resolve) => socket.close(() => resolve()))
  }
  if (isOpen) return stop
  await stop()
  return undefined
}
