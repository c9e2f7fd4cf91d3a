/** The servers, events and network coordinates. */
import { Reader } from '../../formats/msgpack/reader.ts'
import { fieldsOf, readValue, textOf, type Fields } from '../../formats/msgpack/value.ts'
import {
  done,
  jsonValueOf,
  pathOf,
  put,
  queryOf,
  read,
  readPlain,
  type Methods,
  type Target,
} from './method.ts'

const coordinatesResult = (Coordinates: unknown): object => ({ Coordinates })

/** The agent has already encoded the event for gossip, and returned the ID to its user. */
function fireEvent({ Datacenter, Name, Payload }: Fields): Target {
  const encoded = Buffer.isBuffer(Payload) ? Payload : Buffer.alloc(0)
  const { ID, p: payload, nf, sf, tf } = fieldsOf(readValue(new Reader(encoded)))
  const query = { dc: textOf(Datacenter), node: textOf(nf), service: textOf(sf), tag: textOf(tf) }
  return {
    ...put(pathOf('/v1/event/fire/{Name}', { Name }), payload),
    query: queryOf(query),
    headers: { 'x-proconsul-event': textOf(ID) },
  }
}

export const clusterMethods: Methods = {
  'Status.Ping': { result: done },
  'Status.Leader': readPlain('/v1/status/leader'),
  'Status.Peers': readPlain('/v1/status/peers'),
  'Internal.EventFire': { ...read('', done), request: fireEvent },
  'Coordinate.Update': {
    request: ({ Datacenter, Node, Segment, Coord }) => ({
      ...put('/v1/coordinate/update', jsonValueOf({ Node, Segment, Coord })),
      query: queryOf({ dc: textOf(Datacenter) }),
    }),
    result: done,
  },
  'Coordinate.ListNodes': read('/v1/coordinate/nodes', coordinatesResult),
  'Coordinate.Node': read('/v1/coordinate/node/{Node}', coordinatesResult),
  'Coordinate.ListDatacenters': readPlain('/v1/coordinate/datacenters'),
}
