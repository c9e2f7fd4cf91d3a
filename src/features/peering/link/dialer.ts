/** Dials the servers of a peer in turn, until one of them leads. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { dial } from '../../../base/dial/connect.ts'
import { failure } from '../../../base/failure.ts'
import { parseAddress, type Address } from '../../../base/net/address.ts'
import { pause } from '../../../base/pause.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { explainFailures } from '../core/remedies.ts'
import { addressesOf, fieldLengthMax, isAddress, type Token } from '../core/token.ts'
import { Channel, strangerBytesMax } from '../protocol/channel.ts'
import { decode, encode, methods } from '../protocol/messages.ts'
import { asPeerError, leaderHintIn, PeerError, success } from '../protocol/peer-error.ts'
import type { Peering } from '../state/peerings.ts'
import { openCall } from '../transport/grpc.ts'
import type { CallTarget } from '../transport/transport.ts'
import type { Link } from './link.ts'
import type { Links } from './links.ts'
import { Session } from './session.ts'

const connectMs = 5_000
/** An acceptor may first wait for an election. */
const replyMs = 10_000
/** `establish` starts no further round after the first, and no further attempt after the second. */
const exchangeRetryMs = 5_000
const exchangeMsMax = 30_000
/** A stream that ends sooner does not end the backoff. */
const stableStreamMs = 5_000

/** The delay between two rounds is a quarter of the outage so far, so an election at the peer costs little extra. */
const roundDelayMs = (outageMs: number): number => Math.min(5_000, Math.max(100, outageMs / 4))

interface Attempt {
  readonly address: string
  readonly clock: Clock
  readonly life: Cancellation
}

async function connect(target: CallTarget, { address, clock, life }: Attempt): Promise<Channel> {
  const controller = new AbortController()
  const abort = (): void =>
    controller.abort(new PeerError('unreachable', `no answer within ${connectMs / 1_000} s`))
  const [cancelTimer, forget] = [clock.after(connectMs, abort), life.onCancel(abort)]
  const { signal } = controller
  try {
    const destination = { ...(parseAddress(address, 0) as Address), noDelay: true }
    const socket = await dial(destination, { signal }).catch((error: NodeJS.ErrnoException) => {
      if (error instanceof PeerError) throw error
      const kind = error.code === 'ECONNREFUSED' ? 'closed-port' : 'unreachable'
      throw new PeerError(kind, `cannot connect (${error.code ?? error.message})`)
    })
    socket.on('error', () => {})
    const call = await openCall(socket, target, signal).catch((error: unknown) => {
      socket.destroy()
      throw error
    })
    return new Channel(call)
  } finally {
    cancelTimer()
    forget()
  }
}

/** A peer may quote the request in its error, which we show to everybody who may read the peering. */
function withoutSecret(error: unknown, secret: string): PeerError {
  const { kind, message } = asPeerError(error)
  return new PeerError(kind, message.replaceAll(secret, '(hidden)'))
}

/** Spends the token for the secret of the stream. Rejects with a failure for the user. */
export async function exchangeSecret(token: Token, clock: Clock): Promise<string> {
  const failures = new Map<string, PeerError>()
  const beganMs = clock.nowMs()
  const life = new Cancellation()
  do {
    for (const address of addressesOf(token)) {
      if (clock.nowMs() - beganMs > exchangeMsMax) break
      try {
        return await requestSecret(token, { address, clock, life })
      } catch (error) {
        failures.set(address, withoutSecret(error, token.secret))
      }
      if (failures.get(address)?.kind === 'denied')
        throw failure('access.refused', {
          reason: `the peer refuses the token at ${explainFailures(failures)}`,
        })
    }
    await pause(clock, roundDelayMs(clock.nowMs() - beganMs), life)
  } while (clock.nowMs() - beganMs < exchangeRetryMs)
  throw failure('api.failed', { reason: `cannot reach the peer at ${explainFailures(failures)}` })
}

async function requestSecret(token: Token, attempt: Attempt): Promise<string> {
  const { serverName, roots, peerId, secret } = token
  const channel = await connect({ serverName, roots, method: methods.exchange }, attempt)
  try {
    channel.send(encode('SecretRequest', { peerId, tokenSecret: secret }))
    channel.call.stream.end()
    const reply = await withTimeout(attempt.clock, replyMs, channel.receive(strangerBytesMax))
    if (!reply) throw new PeerError('unreachable', `no reply within ${replyMs / 1_000} s`)
    const { streamSecret = '' } = decode('SecretReply', reply)
    if (streamSecret === '' || streamSecret.length > fieldLengthMax)
      throw new PeerError('protocol', 'its reply has no usable secret')
    return streamSecret
  } finally {
    channel.call.close(success)
  }
}

/** Runs until the link is closed, or the peer has deleted its half. */
export async function keepDialing(links: Links, link: Link): Promise<void> {
  const { clock } = links.ports.tools
  const failures = new Map<string, PeerError>()
  const isOver = (): boolean => link.life.cancelled || link.isTerminated
  let outageSinceMs = clock.nowMs()
  while (!isOver()) {
    // The roots and addresses may have changed since the last round.
    const peering = links.get(link.peering.name) ?? link.peering
    const addresses = new Set(currentAddresses(links, peering))
    const countMax = addresses.size + 1
    for (const address of failures.keys()) if (!addresses.has(address)) failures.delete(address)
    for (const address of addresses) {
      if (isOver()) return
      const outcome = await runStream(links, link, address)
      const error = withoutSecret(outcome.error, peering.streamSecret)
      if (outcome.lastedMs >= stableStreamMs) outageSinceMs = clock.nowMs()
      if (outcome.lastedMs > 0) failures.clear()
      link.lastError = explainFailures(failures.set(address, error))
      // The leader may have joined while the link was down. Only its stream would bring us its address.
      const hint = peering.manualAddresses.length === 0 && addresses.size < countMax && leaderHintIn(error)
      if (hint && isAddress(hint)) addresses.add(hint)
    }
    await pause(clock, roundDelayMs(clock.nowMs() - outageSinceMs), link.life)
  }
}

/** A namespace of our own datacenter stays reachable although all servers have been replaced, or got new addresses. */
function currentAddresses({ hub }: Links, peering: Peering): readonly string[] {
  const addresses = peering.pairedNamespace === '' ? peering.addresses : hub.addresses({ isLeader: true })
  return addressesOf({ ...peering, addresses })
}

interface Outcome {
  readonly error: unknown
  /** 0 if the peer has not accepted the stream. */
  readonly lastedMs: number
}

async function runStream(links: Links, link: Link, address: string): Promise<Outcome> {
  const { registry, tools } = links.ports
  const peering: Peering = link.peering
  const { peerId, streamSecret, serverName } = peering
  const { roots } = links.get(peering.name) ?? peering
  try {
    // A deposed leader's stream would replace that of its successor.
    await registry.readBarrier('default')
    const attempt = { address, clock: tools.clock, life: link.life }
    const channel = await connect({ serverName, roots, method: methods.stream }, attempt)
    if (link.life.cancelled) {
      channel.call.close(success)
      return { error: new Error('the link is closed'), lastedMs: 0 }
    }
    channel.send(
      encode('Frame', { open: { peerId, streamSecret, origin: { datacenter: registry.datacenter } } }),
    )
    const session = new Session({ links, link, peering, channel })
    const error = await link.run(session)
    return { error, lastedMs: session.view ? Math.max(1, session.view.ageMs) : 0 }
  } catch (error) {
    return { error, lastedMs: 0 }
  }
}
