/** Which secrets an acceptor takes. */
import { duplexPair } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { serverNameOf } from '../../../src/features/peering/core/token.ts'
import { serveCall } from '../../../src/features/peering/link/acceptor.ts'
import { Channel } from '../../../src/features/peering/protocol/channel.ts'
import { decode, encode, methods } from '../../../src/features/peering/protocol/messages.ts'
import type { CallStatus } from '../../../src/features/peering/protocol/peer-error.ts'
import type { GossipPool } from '../../../src/gossip/index.ts'
import { Leader } from './world.ts'

function acceptor(tokenExpiresMs = 0) {
  // Without a port, the test provides the calls.
  const leader = new Leader('-hcl=ports { peering = -1 }')
  const { registry, hub, namespace } = leader
  const secrets = { activeHash: registry.hashOf('old'), tokenHash: registry.hashOf('token'), tokenExpiresMs }
  const { id: peerId } = leader.accept('east', secrets).lead().peering()
  const pool = { self: () => ({ status: 'left', tags: {} }), member: () => undefined }
  hub.add(namespace, pool as unknown as GossipPool)
  onTestFinished(() => leader.stop())
  async function call(method: string, message: Buffer) {
    const [near, far] = duplexPair()
    let status: CallStatus | undefined
    const close = (given: CallStatus): void => void (status = given)
    serveCall(
      { stream: near, method, serverName: serverNameOf(peerId), status: () => undefined, admit() {}, close },
      { onAdmitted() {} },
      hub,
    )
    const channel = new Channel({ stream: far, status: () => undefined, close() {} })
    channel.send(message)
    await leader.pass()
    return { status, channel }
  }
  return {
    leader,
    /** The new secret, or the status of the refusal. */
    async exchange(tokenSecret: string) {
      const { status, channel } = await call(
        methods.exchange,
        encode('SecretRequest', { peerId, tokenSecret }),
      )
      return status?.code === 0 ? decode('SecretReply', await channel.receive(4_096)).streamSecret : status
    },
    open: async (streamSecret: string) =>
      (await call(methods.stream, encode('Frame', { open: { peerId, streamSecret } }))).status?.code ??
      'open',
  }
}

test('a token works once, and the old secret until the new one is used', async () => {
  const { exchange, open } = acceptor()
  const secret = (await exchange('token')) as string
  expect(await exchange('token')).toMatchObject({ code: 7 })
  const outcomes = []
  for (const each of ['', 'token', 'old', secret, 'old', secret]) outcomes.push(await open(each))
  expect(outcomes).toEqual([7, 7, 'open', 'open', 7, 'open'])
})

test('an expired token is refused', async () => {
  expect(await acceptor(1).exchange('token')).toEqual({ code: 7, text: 'the token has expired' })
})

test('a follower refuses with status 9, names the leader, and spends no token', async () => {
  const { leader, exchange, open } = acceptor()
  leader.stop()
  expect([await exchange('token'), await open('old')]).toEqual([
    { code: 9, text: expect.stringContaining('at 127.0.0.1:8303') },
    9,
  ])
  leader.lead()
  expect(await exchange('token')).toBeTypeOf('string')
})
