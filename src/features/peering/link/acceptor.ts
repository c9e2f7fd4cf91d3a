/** Serves the two calls of a dialer. The server name of the TLS handshake selects the peering and its namespace. */
import type { Socket } from 'node:net'
import { leaderMoved } from '../../../server/registry.ts'
import { explainEnd } from '../core/remedies.ts'
import { Channel, strangerBytesMax } from '../protocol/channel.ts'
import { decode, encode, methods } from '../protocol/messages.ts'
import { excerpt, notLeader, PeerError, statusOf, success } from '../protocol/peer-error.ts'
import type { Peering } from '../state/peerings.ts'
import { acceptCall } from '../transport/grpc.ts'
import type { IncomingCall } from '../transport/transport.ts'
import type { Acceptor, Hub } from './hub.ts'
import { Session } from './session.ts'

const denied = (): PeerError => new PeerError('denied', 'the secret is wrong')

/** Calls `onAdmitted` when the caller has presented the secret of a stream. */
export function acceptPeer(socket: Socket, hub: Hub, onAdmitted: () => void): void {
  acceptCall(socket, {
    identityOf: (serverName) => hub.acceptorOf(serverName)?.peering,
    serve: (call) => serveCall(call, hub, onAdmitted),
  })
}

export function serveCall(call: IncomingCall, hub: Hub, onAdmitted: () => void): void {
  serve(call, hub, onAdmitted).catch((error: unknown) => call.close(statusOf(refusalFor(error))))
}

/** Our own errors may name servers and sizes, which are no business of a stranger. */
function refusalFor(error: unknown): PeerError {
  if (error instanceof PeerError) return error
  return leaderMoved(error) ? notLeader() : new PeerError('ended', 'this server cannot write at the moment')
}

async function serve(call: IncomingCall, hub: Hub, onAdmitted: () => void): Promise<void> {
  if (call.method !== methods.exchange && call.method !== methods.stream)
    throw new PeerError('protocol', 'this port serves only peers')
  const channel = new Channel(call)
  const first = await channel.receive(strangerBytesMax)
  const { links } = hub.acceptorOf(call.serverName) ?? {}
  // A dialer then tries another address, so a follower forwards nothing.
  if (!links?.isLeading) throw notLeader(hub.addresses({ isLeader: true })[0])
  // A deposed leader would accept a secret that has been replaced, and refuse its successor.
  await links.ports.registry.readBarrier('default')
  const acceptor = hub.acceptorOf(call.serverName)
  if (!acceptor) throw denied()
  if (call.method === methods.exchange) {
    channel.send(encode('SecretReply', { streamSecret: await exchangeSecret(acceptor, first) }))
    return call.close(success)
  }
  const peering = await authenticate(acceptor, first)
  const link = links.openLink(peering)
  if (!link) throw notLeader()
  onAdmitted()
  call.admit()
  link.lastError = explainEnd(await link.run(new Session({ links, link, peering, channel })))
}

/** The active secret stays valid until the new one is used, so that a lost reply breaks no working link. */
async function exchangeSecret({ links, peering }: Acceptor, request: Buffer): Promise<string> {
  const { registry } = links.ports
  const { peerId, tokenSecret = '' } = decode('SecretRequest', request)
  const { tokenHash, tokenExpiresMs } = peering
  if (peerId !== peering.id || registry.hashOf(tokenSecret) !== tokenHash) throw denied()
  if (tokenExpiresMs > 0 && registry.nowMs() > tokenExpiresMs)
    throw new PeerError('denied', 'the token has expired')
  const streamSecret = registry.newId()
  const patch = { tokenHash: '', tokenExpiresMs: 0, pendingHash: registry.hashOf(streamSecret) }
  if (!(await links.change(peering, patch, { tokenHash }))) throw denied()
  return streamSecret
}

/** Resolves with the peering as it is once the presented secret is the active one. */
async function authenticate({ links, peering }: Acceptor, request: Buffer): Promise<Peering> {
  const { peerId, streamSecret = '', origin } = decode('Frame', request).open ?? {}
  const hash = links.ports.registry.hashOf(streamSecret)
  if (peerId !== peering.id) throw denied()
  if (hash === peering.pendingHash) {
    const datacenter = excerpt(origin?.datacenter ?? '', 64)
    const patch = { pendingHash: '', activeHash: hash, datacenter, pairedNamespace: '' }
    await links.change(peering, patch, { pendingHash: hash })
  }
  const current = links.get(peering.name)
  if (current?.id !== peering.id || current.activeHash !== hash) throw denied()
  return current
}
