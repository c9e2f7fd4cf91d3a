/** What strangers can send to a member of a gossip pool. */
import { seededRandom } from '../../src/base/random.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { PoolCore } from '../../src/gossip/core/pool-core.ts'
import { Envelope } from '../../src/gossip/driver/envelope.ts'
import { Keyring } from '../../src/gossip/driver/keyring.ts'
import { decodeCoordinate } from '../../src/gossip/wire/coordinate-message.ts'
import { FrameReader } from '../../src/gossip/wire/frame.ts'
import { decodeKeyAnswer, decodeKeyRequest } from '../../src/gossip/wire/key-messages.ts'
import { decompress } from '../../src/gossip/wire/lzw.ts'
import { Malformed } from '../../src/formats/msgpack/malformed.ts'
import { decodePacket, encodePacket } from '../../src/gossip/wire/packet.ts'
import { decodeFilter } from '../../src/gossip/wire/query-messages.ts'
import {
  decodeConflictAnswer,
  decodeSerf,
  decodeSharedState,
  decodeTags,
} from '../../src/gossip/wire/serf-messages.ts'
import * as encrypted from '../gossip/wire/encrypted-vectors.ts'
import * as vectors from '../gossip/wire/vectors.ts'
import type { Target } from './targets.ts'

const gossip = Object.values(vectors)
/** Without the checksum, which would refuse nearly every change. */
const samples = [...gossip, ...gossip.filter((bytes) => bytes[0] === 0x0c).map((bytes) => bytes.subarray(5))]

/** Serf's part of them: messages, what these carry in turn, tags, coordinates, and states. */
const serfSamples = [...samples, encrypted.installKey, encrypted.keyInstalled, encrypted.keysListed]
  .flatMap((bytes) => [...decodePacket(bytes).messages, new FrameReader().push(bytes)])
  .flatMap((message) => {
    if (message?.kind === 'ack') return [message.body.payload]
    if (message?.kind === 'alive') return [message.body.meta]
    if (message?.kind === 'pushPull')
      return [message.body.userState, ...message.body.nodes.map(({ meta }) => meta)]
    if (message?.kind !== 'user') return []
    const serf = decodeSerf(message.body)
    const filters = serf?.kind === 'query' ? serf.body.filters : []
    return [message.body, ...filters, ...(serf && 'payload' in serf.body ? [serf.body.payload] : [])]
  })
  .filter(({ length }) => length > 0)

type Read = (input: Buffer) => unknown

const stateless = (name: string, given: readonly Buffer[], ...readers: readonly Read[]): Target => ({
  name,
  samples: given,
  open: () => (input) => {
    for (const read of readers) read(input)
  },
})

/** In two pieces, as networks like to deliver. */
function readStream(reader: FrameReader, input: Buffer): unknown {
  const half = input.length >> 1
  return reader.push(input.subarray(0, half)) ?? reader.push(input.subarray(half))
}

function decompressed(input: Buffer): unknown {
  try {
    return decompress(input, 65_536)
  } catch (error) {
    if (error instanceof Malformed) return error
    throw error
  }
}

const ring = new Keyring([encrypted.smallKey.toString('base64')], undefined)
const envelope = new Envelope({ label: 'ab', ring, verifyIncoming: true, verifyOutgoing: true })

/** A whole member that believes what it can: no packet may reach a broken promise. */
function openMember(): (input: Buffer) => void {
  let nowMs = 0
  const core = new PoolCore({
    settings: { name: 'n1', tags: {}, refuse: () => undefined },
    address: { host: '127.0.0.1', port: 8301 },
    random: seededRandom(1),
    log: silentLogger,
  })
  core.advance(nowMs)
  core.serf.start()
  const from = { host: '127.0.0.9', port: 8301 }
  return (input) => {
    nowMs += 7
    core.advance(nowMs)
    core.packet(from, input)
    const frame = readStream(new FrameReader(), input) as ReturnType<FrameReader['push']>
    if (frame?.kind === 'pushPull') core.merge(frame.body, nowMs % 2 === 0)
    core.tick()
    core.takeEffects()
  }
}

export const gossipTargets: readonly Target[] = [
  stateless('gossip packets', samples, decodePacket, (input) => decodePacket(encodePacket([input], true))),
  stateless('gossip streams', samples, (input) => readStream(new FrameReader(), input)),
  stateless('serf messages', serfSamples, decodeSerf, decodeSharedState, decodeTags, decodeFilter),
  stateless(
    'serf answers',
    serfSamples,
    decodeConflictAnswer,
    decodeKeyRequest,
    decodeKeyAnswer,
    decodeCoordinate,
  ),
  stateless('compressed bytes', samples, decompressed),
  stateless(
    'encrypted gossip',
    [...samples, ...Object.values(encrypted.sealedNack)],
    (input) => envelope.openPacket(input),
    (input) => readStream(new FrameReader(envelope.requestRules), input),
    (input) => readStream(new FrameReader(envelope.requestRules), envelope.wrapRequest(input)),
  ),
  { name: 'a member of a gossip pool', samples, open: openMember },
]
