/** Serves the two calls of a dialer. The server name of the TLS handshake selects the peering and its namespace. */
import type { Socket } from 'node:net'
import { InvariantViolation } from '../../../base/invariant.ts'
import { defaultNamespace } from '../../../domain/namespace.ts'
import type { Registry } from '../../../ports/registry.ts'
import type { Refusals } from '../../../rpc/refusals.ts'
import { leaderMoved } from '../../../server/leader-moved.ts'
import { explainEnd } from '../core/remedies.ts'
import { Channel, strangerBytesMax } from '../protocol/channel.ts'
import { decode, encode, methods } from '../protocol/messages.ts'
import { excerpt, notLeader, PeerError, statusOf, success } from '../protocol/peer-error.ts'
import type { Identity, Peering } from '../state/peerings.ts'
import { acceptCall } from '../transport/grpc.ts'
import type { IncomingCall } from '../transport/transport.ts'
import type { StreamStatus } from './link.ts'
import type { Links } from './links.ts'
import { Session, type SessionPorts } from './session.ts'
import type { PeeringStore } from './store.ts'

export interface AcceptingNamespace {
  readonly registry: Pick<Registry, 'namespace' | 'readBarrier' | 'hashOf' | 'newId' | 'nowMs'>
  readonly peerings: Pick<PeeringStore, 'get' | 'change'>
  readonly links: Pick<Links, 'isLeading' | 'openLink'>
  readonly sessionPorts: SessionPorts
}

/** The peering that a caller asks for. */
export interface Callee {
  readonly namespace: AcceptingNamespace
  readonly peering: Peering
  readonly identity: Identity
}

export interface AcceptorPorts {
  /** Not the log of a link, where a stranger could crowd out its story. */
  readonly refusals: Pick<Refusals, 'add'>
  calleeOf(serverName: string): Callee | undefined
  leaderAddresses(): readonly string[]
}

export interface Caller {
  readonly address: string
  /** Runs when the caller has presented the secret of a stream. */
  readonly onAdmitted: () => void
}

const denied = (): PeerError => new PeerError('denied', 'the secret is wrong')

export function acceptPeer(socket: Socket, ports: AcceptorPorts, onAdmitted: () => void): void {
  const caller = { address: socket.remoteAddress ?? '', onAdmitted }
  acceptCall(socket, {
    identityOf: (serverName) => ports.calleeOf(serverName)?.identity,
    serve: (call) => serveCall(call, caller, ports),
  })
}

export function serveCall(call: IncomingCall, caller: Caller, ports: AcceptorPorts): void {
  serve(call, caller, ports).catch((error: unknown) => {
    if (error instanceof InvariantViolation) throw error
    const refusal = refusalFor(error)
    if (refusal.kind === 'denied')
      ports.refusals.add(
        caller.address,
        `${refusal.message}, for ${describe(ports.calleeOf(call.serverName))}`,
      )
    call.close(statusOf(refusal))
  })
}

function describe(callee: Callee | undefined): string {
  if (!callee) return 'a peering that has just ended'
  const { namespace } = callee.namespace.registry
  return `the peer ${callee.peering.name}${namespace === defaultNamespace ? '' : ` of the namespace ${namespace}`}`
}

/** Our own errors may name servers and sizes, which are no business of a stranger. */
function refusalFor(error: unknown): PeerError {
  if (error instanceof PeerError) return error
  return leaderMoved(error) ? notLeader() : new PeerError('ended', 'this server cannot write at the moment')
}

async function serve(call: IncomingCall, caller: Caller, ports: AcceptorPorts): Promise<void> {
  if (call.method !== methods.exchange && call.method !== methods.stream)
    throw new PeerError('protocol', 'this port serves only peers')
  const channel = new Channel(call)
  const first = await channel.receive(strangerBytesMax)
  const { namespace } = ports.calleeOf(call.serverName) ?? {}
  // A dialer then tries another address, so a follower forwards nothing.
  if (!namespace?.links.isLeading) throw notLeader(ports.leaderAddresses()[0])
  // A deposed leader would accept a secret that has been replaced, and refuse its successor.
  await namespace.registry.readBarrier('default')
  const callee = ports.calleeOf(call.serverName)
  if (!callee) throw denied()
  if (call.method === methods.exchange) {
    channel.send(encode('SecretReply', { streamSecret: await exchangeSecret(callee, first) }))
    return call.close(success)
  }
  const link = namespace.links.openLink(await authenticate(callee, first))
  // Of two callers that wait for the same silent stream, the second must challenge the first.
  let silent: StreamStatus | undefined
  while (link?.stream && link.stream !== silent) silent = await link.challenge(caller.address)
  // No `await` from here to `run`: the link could close meanwhile, or get a stream that nobody has challenged.
  if (!link || link.life.cancelled) throw notLeader()
  caller.onAdmitted()
  call.admit()
  const stream = new Session({ link, channel, address: caller.address }, namespace.sessionPorts)
  link.noteFailure(explainEnd(await link.run(stream)))
  // The end of a stream that has started is in the log already.
  if (!stream.view) link.logFailure()
}

/** The active secret stays valid until the new one is used, so that a lost reply breaks no working link. */
async function exchangeSecret({ namespace, peering }: Callee, request: Buffer): Promise<string> {
  const { registry, peerings } = namespace
  const { peerId, tokenSecret = '' } = decode('SecretRequest', request)
  const { tokenHash, tokenExpiresMs } = peering
  if (peerId !== peering.id || registry.hashOf(tokenSecret) !== tokenHash) throw denied()
  if (tokenExpiresMs > 0 && registry.nowMs() > tokenExpiresMs)
    throw new PeerError('denied', 'the token has expired')
  const streamSecret = registry.newId()
  const patch = { tokenHash: '', tokenExpiresMs: 0, pendingHash: registry.hashOf(streamSecret) }
  if (!(await peerings.change(peering, patch, { tokenHash }))) throw denied()
  return streamSecret
}

/** Resolves with the peering as it is once the presented secret is the active one. */
async function authenticate({ namespace, peering }: Callee, request: Buffer): Promise<Peering> {
  const { registry, peerings } = namespace
  const { peerId, streamSecret = '', origin } = decode('Frame', request).open ?? {}
  const hash = registry.hashOf(streamSecret)
  if (peerId !== peering.id) throw denied()
  if (hash === peering.pendingHash) {
    const datacenter = excerpt(origin?.datacenter ?? '', 64)
    const patch = { pendingHash: '', activeHash: hash, datacenter, pairedNamespace: '' }
    await peerings.change(peering, patch, { pendingHash: hash })
  }
  const current = peerings.get(peering.name)
  if (current?.id !== peering.id || current.activeHash !== hash) throw denied()
  return current
}
