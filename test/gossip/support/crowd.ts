/** Members that exist only as records in a state. */
import { ownVersions } from '../../../src/gossip/core/admission.ts'
import { encodeTags, type Tags } from '../../../src/gossip/wire/serf-messages.ts'
import type { NodeState } from '../../../src/gossip/wire/swim-messages.ts'

/** Its address is on loopback, where no test listens. */
export const recordOf = (name: string, at: number, tags: Tags): NodeState => ({
  name,
  addr: Buffer.of(127, 12, at >> 8, at),
  port: 18_301,
  meta: encodeTags({ id: name, ...tags }),
  incarnation: 1,
  state: 0,
  vsn: Buffer.from(ownVersions),
})

/** Client agents named `m1`, `m2` and so on. */
export const crowd = (count: number, first = 1): NodeState[] =>
  Array.from({ length: count }, (_, at) => recordOf(`m${first + at}`, first + at, { role: 'node' }))
