/** Spends a token for the secret of the stream. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Clock } from '../../../base/clock.ts'
import { lookup as lookupName, type Lookup } from '../../../base/dial/lookup.ts'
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

/** An acceptor may first wait for an election. */
const replyMs = 10_000
/** No further round starts after the first, and no further attempt after the second. */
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
  const life = new Cancellation()
  do {
    for await (const address of withResolvedNames(addressesOf(token), { lookup, clock })) {
      if (clock.nowMs() - beganMs > exchangeMsMax) break
      try {
        return await requestSecret(await connect(target, { address, clock, life }), token, clock)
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
