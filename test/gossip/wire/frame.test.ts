import { describe, expect, test } from 'vitest'
import { encodeError, encodePushPull, FrameReader, type Frame } from '../../../src/gossip/wire/frame.ts'
import { decodeSharedState, decodeTags } from '../../../src/gossip/wire/serf-messages.ts'
import * as vectors from './vectors.ts'

/** The stream arrives in pieces. The frame must be returned with the last one and not before. */
function readInPieces(stream: Buffer, pieceBytes: number): Frame {
  const reader = new FrameReader()
  for (let at = 0; at < stream.length; at += pieceBytes) {
    const frame = reader.push(stream.subarray(at, at + pieceBytes))
    if (!frame) continue
    expect(at + pieceBytes).toBeGreaterThanOrEqual(stream.length)
    return frame
  }
  throw new Error('the stream ended without a frame')
}

function stateOf(frame: Frame): Extract<Frame, { kind: 'pushPull' }>['body'] {
  if (frame.kind !== 'pushPull') throw new Error(`expected a state, got ${frame.kind}`)
  return frame.body
}

describe.each([1, 7, 100, 100_000])('in pieces of %i bytes', (pieceBytes) => {
  test('a join from serf is decoded', () => {
    const { join, nodes, userState } = stateOf(readInPieces(vectors.serfJoin, pieceBytes))
    expect(join).toBe(true)
    expect(nodes).toMatchObject([{ name: 'n2', state: 0, incarnation: 1, port: 27946 }])
    expect(decodeSharedState(userState)).toEqual({
      lTime: 1,
      eventLTime: 1,
      queryLTime: 1,
      leftMembers: [],
      statusLTimes: new Map([['n2', 0]]),
      events: [],
      acceptsPart: false,
      partOf: 0,
    })
  })

  test('a compressed join from Consul is decoded', () => {
    const { nodes } = stateOf(readInPieces(vectors.consulJoin, pieceBytes))
    expect(nodes).toMatchObject([{ name: 'c1', port: 28301, addr: Buffer.of(127, 0, 0, 11) }])
    expect(decodeTags(nodes[0]?.meta as Buffer)).toMatchObject({ role: 'node', dc: 'dc1' })
  })

  test('ping, ack, error and user message are decoded', () => {
    const kinds = [vectors.tcpPing, vectors.tcpAck, vectors.refusedEncrypted, vectors.tcpUserEvent].map(
      (stream) => readInPieces(stream, pieceBytes).kind,
    )
    expect(kinds).toEqual(['ping', 'ack', 'error', 'user'])
  })
})

test('an acknowledgement over TCP carries the number of the ping', () => {
  expect(readInPieces(vectors.tcpAck, 100)).toMatchObject({ kind: 'ack', body: { seqNo: 70010 } })
})

test('a state of 3 000 members is transferred unchanged', () => {
  const nodes = Array.from({ length: 3_000 }, (_, at) => ({
    name: `member-${at}`,
    addr: Buffer.of(10, 0, at >> 8, at & 0xff),
    port: 8301,
    meta: Buffer.from(`tags of ${at}`),
    incarnation: at,
    state: at % 4,
    vsn: Buffer.of(1, 5, 2, 2, 5, 4),
  }))
  const state = { join: false, nodes, userState: Buffer.from('serf') }
  expect(stateOf(readInPieces(encodePushPull(state), 10_000))).toEqual(state)
})

test('an encrypted stream is refused, and the other side receives the reason', () => {
  const frame = readInPieces(vectors.encryptedError, 200)
  expect(frame).toMatchObject({ kind: 'refused', isReported: true })
  expect(readInPieces(encodeError('no'), 100)).toEqual({ kind: 'error', body: 'no' })
})

test.each([
  ['a label', 'f40261620683', /label/],
  ['an unknown type', '63', /unknown type/],
])('%s is refused without an answer', (_name, hex, reason) => {
  const frame = new FrameReader().push(Buffer.from(hex, 'hex'))
  expect(frame).toMatchObject({ kind: 'refused', isReported: false, body: expect.stringMatching(reason) })
})

test.each([
  [
    'more members than there can be',
    '0683a44a6f696ec2a54e6f646573ceffffffffac5573657253746174654c656e00',
    /too many members/,
  ],
  [
    'a state longer than allowed',
    '0683a44a6f696ec2a54e6f64657300ac5573657253746174654c656eceffffffff',
    /too long/,
  ],
  ['negative lengths', '0683a44a6f696ec2a54e6f646573ffac5573657253746174654c656e00', /outside/],
])('%s is refused', (_name, hex, reason) => {
  const frame = new FrameReader().push(Buffer.from(hex, 'hex'))
  expect(frame).toMatchObject({ kind: 'refused', isReported: true, body: expect.stringMatching(reason) })
})
