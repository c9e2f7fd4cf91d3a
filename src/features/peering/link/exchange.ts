/** Spends a token for the secret of the stream. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { lookup as lookupName, type Lookup } from '../../../net/dial/lookup.ts'
import { failure } from '../../../base/failure.ts'
import { pause } from '../../../base/pause.ts'
import { withTimeout } from '../../../base/timeout.ts'
import { explainFailures } from '../core/remedies.ts'
import { addressesOf, fieldLengthMax, type Token } from '../core/token.ts'
import { strangerBytesMax, type Channel } from '../protocol/channel.ts'
import { decode, encode, methods } from '../protocol/messages.ts'
import { PeerError, success, withoutSecret } from '../protocol/peer-error.ts'
import { connect as connectToPeer, roundDelayMs, type Connect } from './connect.ts'
import { withResolvedNames } from './names.ts'
import { listedWaitMs, SlowAddresses } from './slow-addresses.ts'

/** An acceptor may first wait for an election. */
const replyMs = 10_000
/** After the first, a round starts only for an address that has not failed yet. No attempt starts after the second. */
const exchangeRetryMs = 5_000
const exchangeMsMax = 30_000

/** Rejects with a failure for the user. */
export async function exchangeSecret(
  token: Token,
  clock: Clock,
  { connect, lookup }: { readonly connect: Connect; readonly lookup: Lookup } = {
    connect: connectToPeer,
    lookup: lookupName,
  },
): Promise<string> {
  const target = { serverName: token.serverName, roots: token.roots, method: methods.exchange }
  const failures = new Map<string, PeerError>()
  const beganMs = clock.nowMs()
  const elapsedMs = (): number => clock.nowMs() - beganMs
  const life = new Cancellation()
  const slow = new SlowAddresses(clock, (address) => connect(target, { address, clock, life }))
  /** These may only be slow, and then get the token in a later round. */
  const undecided = new Set<string>()
  const attempt = async (address: string): Promise<string | undefined> => {
    const noteFailure = (error: unknown): void => {
      undecided.delete(address)
      failures.set(address, withoutSecret(error, token.secret))
    }
    if (!failures.has(address)) undecided.add(address)
    const secret = await slow
      .connect(address, { waitMs: listedWaitMs, onLateFailure: noteFailure })
      .then((channel) => channel && requestSecret(channel, token, clock))
      .catch(noteFailure)
    if (failures.get(address)?.kind === 'denied')
      throw failure('access.refused', {
        reason: `the peer refuses the token at ${explainFailures(failures)}`,
      })
    return secret ?? undefined
  }
  try {
    do {
      for await (const address of withResolvedNames(addressesOf(token), { lookup, clock })) {
        if (elapsedMs() > exchangeMsMax) break
        const secret = await attempt(address)
        if (secret) return secret
      }
      await pause(clock, roundDelayMs(elapsedMs()), life)
    } while (elapsedMs() < (undecided.size > 0 ? exchangeMsMax : exchangeRetryMs))
  } finally {
    life.cancel()
  }
  throw failure('api.failed', { reason: `cannot reach the peer at ${explainFailures(failures)}` })
}

async function requestSecret(channel: Channel, { peerId, secret }: Token, clock: Clock): Promise<string> {
  try {
    channel.send(encode('SecretRequest', { peerId, tokenSecret: secret }))
    channel.call.stream.end()
    const reply = await withTimeout(clock, replyMs, channel.receive(strangerBytesMax))
    if (!reply) throw new PeerError('unreachable', `no reply within ${replyMs / 1_000} s`)
    const { streamSecret = '' } = decode('SecretReply', reply)
    if (streamSecret === '' || streamSecret.length > fieldLengthMax)
      throw new PeerError('protocol', 'its reply has no usable secret')
    return streamSecret
  } finally {
    channel.call.close(success)
  }
}
