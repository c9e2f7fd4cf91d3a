/** What agents of Consul can send to a server. */
import { Malformed } from '../../src/formats/msgpack/malformed.ts'
import { silentLogger } from '../../src/base/logger.ts'
import { Cancellation } from '../../src/base/cancellation.ts'
import { answerWith } from '../../src/consul-rpc/answer.ts'
import { callOf } from '../../src/consul-rpc/calls.ts'
import { encodeValues } from '../../src/formats/msgpack/value.ts'
import { methods } from '../consul-rpc/all-methods.ts'
import { ValueReader } from '../../src/consul-rpc/value-reader.ts'
import { encodeHead, flags, FrameReader, kinds, NotYamux } from '../../src/consul-rpc/yamux/frames.ts'
import { registryWorld } from '../support/api-world.ts'
import type { Target } from './targets.ts'

/** Arguments with the names that methods look for, in the forms that agents send. */
const args = {
  Datacenter: 'dc1',
  Node: 'a',
  Address: '127.0.0.1',
  ServiceName: 'web',
  Service: { ID: 'web', Service: 'web', Tags: [], Meta: null, Weights: { Passing: 1, Warning: 1 } },
  Check: { CheckID: 'c', Name: 'c', Status: 'passing', Definition: { Interval: 10_000_000_000 } },
  Op: 'set',
  DirEnt: { Key: 'a', Value: Buffer.from([1, 2]), Flags: 3 },
  Session: { ID: '', Name: 's', NodeChecks: [], LockDelay: 15_000_000_000 },
  Ops: [{ KV: { Verb: 'get', DirEnt: { Key: 'a' } } }],
  Payload: encodeValues({ ID: 'x', n: 'deploy', p: Buffer.from('1'), v: 1 }),
  Query: { Name: 'q', Service: { Service: 'web' } },
  Coord: { Vec: [0, 0.5], Error: 1.5, Adjustment: -0.1, Height: 0.01 },
}
const calls = Object.keys(methods).map((name) => encodeValues({ ServiceMethod: name, Seq: 1 }, args))

const frame = (kind: number, set: number, body: Buffer): Buffer =>
  Buffer.concat([encodeHead({ kind, flags: set, stream: 1, value: body.length }), body])
const frames = calls
  .slice(0, 5)
  .map((call) =>
    Buffer.concat([frame(kinds.window, flags.open, Buffer.alloc(0)), frame(kinds.data, flags.end, call)]),
  )

/** In pieces, as networks like to deliver. */
function pieces(input: Buffer): Buffer[] {
  const [third, half] = [Math.floor(input.length / 3), input.length >> 1]
  return [input.subarray(0, third), input.subarray(third, half), input.subarray(half)]
}

function readFrames(input: Buffer): void {
  const [whole, parts] = [new FrameReader(), new FrameReader()]
  try {
    const bytes = whole.push(input).reduce((sum, { body }) => sum + body.length, 0)
    const same = pieces(input)
      .flatMap((piece) => parts.push(piece))
      .reduce((sum, { body }) => sum + body.length, 0)
    if (bytes !== same) throw new Error('the result depends on the pieces')
  } catch (error) {
    if (!(error instanceof NotYamux)) throw error
  }
}

/** A complete call is answered, whatever its arguments are. */
function openAnswers(): (input: Buffer) => Promise<void> {
  const answer = answerWith(methods, registryWorld().api, silentLogger)
  return async (input) => {
    const reader = new ValueReader(2)
    try {
      for (const piece of pieces(input)) reader.add(piece)
      const values = reader.next()
      if (!values) return
      const cancellation = new Cancellation()
      const outcome = answer(callOf(values), cancellation)
      const impatient = setImmediate(() => cancellation.cancel())
      const { error = '', result } = await outcome
      clearImmediate(impatient)
      if (error.includes('internal error')) throw new Error('a fault of ours')
      encodeValues(result)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
    }
  }
}

export const consulTargets: readonly Target[] = [
  { name: 'yamux of Consul agents', samples: frames, open: () => readFrames },
  { name: 'calls of Consul agents', samples: calls, open: openAnswers },
]
