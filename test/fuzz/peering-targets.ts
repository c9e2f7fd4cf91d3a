/** What a peer sends, and the token that a user brings from one. */
import { isFailure } from '../../src/base/failure.ts'
import { decodeToken } from '../../src/features/peering/core/token.ts'
import { decode, encode, resourceTypes } from '../../src/features/peering/protocol/messages.ts'
import { PeerError } from '../../src/features/peering/protocol/peer-error.ts'
import { list, resource } from '../features/peering/far-side.ts'
import recorded from '../features/peering/testdata/consul-1.22.5.json' with { type: 'json' }
import { Leader, type FarEnd } from '../features/peering/world.ts'
import { newStore } from '../support/new-store.ts'
import type { Target } from './targets.ts'

const frames = Object.values(recorded.steps).flatMap((step) =>
  step.map((frame) => Buffer.from(frame, 'base64')),
)
const services = frames.flatMap((bytes) => {
  const { id, content } = decode('Frame', bytes).resource ?? {}
  return id === 'web' ? [content?.value as Buffer] : []
})

/** Gives each input to a dialer. Its state must still load from a snapshot afterwards, and have no catalog. */
function streamOf(frameOf: (input: Buffer) => Buffer): ReturnType<Target['open']> {
  let [leader, far]: [Leader?, FarEnd?] = []
  let inputs = 0
  return async (input) => {
    // Deleted rows leave tombstones, which nothing reaps here.
    if (!leader || !far || far.status || ++inputs % 200 === 0) {
      leader?.stop()
      leader = new Leader('-hcl=peering { enabled = false }')
      far = leader
        .accept('east', { privateKey: '', activeHash: '', streamSecret: 's', peerId: 'p' })
        .lead()
        .connect()
      await far.send(list('web', 'db'))
    }
    await far.send(frameOf(input))
    far.received.length = 0
    const { state } = leader.registry
    const restoring = newStore().restore()
    for (const chunk of state.snapshot()) restoring.add(chunk)
    restoring.finish(state.applied)
    if (state.sizes().nodes > 0) throw new Error('a peer has changed the catalog')
  }
}

export const peeringTargets: readonly Target[] = [
  { name: 'frames of a peer', samples: frames, open: () => streamOf((input) => input) },
  {
    name: 'services of a peer',
    samples: services,
    open: () => streamOf((input) => encode('Frame', resource(resourceTypes.service, 'web', input))),
  },
  {
    name: 'the exchange of secrets',
    samples: [encode('SecretRequest', { peerId: 'id', tokenSecret: 'secret' })],
    open: () => (input) => {
      try {
        for (const name of ['SecretRequest', 'SecretReply'] as const) decode(name, input)
      } catch (error) {
        if (!(error instanceof PeerError)) throw error
      }
    },
  },
  {
    name: 'peering tokens',
    samples: [Buffer.from(recorded.token, 'base64')],
    open: () => (input) => {
      try {
        decodeToken(input.toString('base64'))
      } catch (error) {
        if (!isFailure(error, 'api.failed')) throw error
      }
    },
  },
]
