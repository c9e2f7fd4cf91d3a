/** Network coordinates of nodes. Their distances are round-trip times in seconds. */
import { compareKeys } from '../../base/order.ts'
import { keptCoordinateHeader } from '../../ports/coordinate-reports.ts'
import type { ApiReply } from '../../ports/request.ts'
import { failure } from '../../base/failure.ts'
import type { NodeCoordinate } from '../../state/records.ts'
import type { Call } from '../call.ts'
import { decodeBody, each, object, optional, text } from '../../records/decode.ts'
import { encodeJson, encodeRows } from '../../consul-json/encode.ts'
import { coordinateFields, coordinateJson, coordinateOf } from '../../consul-json/coordinate.ts'
import { read, type RegistryContext } from '../reading/registry-context.ts'
import { visibleCoordinates } from '../reading/visibility.ts'
import type { Run } from '../routing/route.ts'
import { emptyReply, errorReply, jsonReply } from '../replies.ts'
import { nodeNameIn } from './catalog-rights.ts'

const dimensions = 8

/** Clients use the error to find out whether coordinates are enabled. */
export function ifEnabled(run: Run<RegistryContext>): Run<RegistryContext> {
  return (context, call) =>
    context.settings.coordinates
      ? run(context, call)
      : errorReply(failure('api.disabled', { reason: 'Coordinate support disabled' }))
}

const nodeCoordinateJson = ({ node, coordinate }: NodeCoordinate): object => ({
  Node: node,
  Segment: '',
  Coord: coordinateJson(coordinate),
})

/** Coordinates of servers, which measure their distances over the WAN. */
export function listDatacenters({ registry }: RegistryContext): ApiReply {
  const byDatacenter = Map.groupBy(registry.serverCoordinates(), ({ datacenter }) => datacenter)
  const rows = [...byDatacenter].toSorted(compareKeys)
  return jsonReply(
    rows.map(([datacenter, servers]) => ({
      Datacenter: datacenter,
      AreaID: 'wan',
      Coordinates: servers.map(nodeCoordinateJson),
    })),
  )
}

export function listNodes(context: RegistryContext, call: Call): Promise<ApiReply> {
  // There is only the default network segment.
  const keep = !call.query.first('segment')
  return read(context, call, {
    query: context.registry.state.coordinates(),
    form: keep ? '' : 'none ',
    visible: visibleCoordinates,
    encode: (found) => encodeRows(keep ? found : [], (row) => JSON.stringify(nodeCoordinateJson(row))),
  })
}

export function readNode(context: RegistryContext, call: Call): Promise<ApiReply> {
  const name = call.query.first('segment') ? '' : call.rest
  return read(context, call, {
    query: context.registry.state.nodeCoordinates(name),
    form: '',
    visible: visibleCoordinates,
    encode: (found) => (found.length > 0 ? encodeJson(found.map(nodeCoordinateJson)) : undefined),
  })
}

const readUpdate = object(
  {
    ...each(text, 'Node', 'Segment'),
    Coord: optional(object(coordinateFields)),
  },
  { unknown: 'ignored' },
)

/** Responds before the write. An agent repeats its report until the catalog has a coordinate. */
export function update({ registry }: RegistryContext, { request, rights }: Call): ApiReply {
  const { Node: node, Segment: segment, Coord: place } = decodeBody(request.body, readUpdate)
  if (!place) throw failure('api.bad-request', { reason: 'Request decode failed: Coord is missing' })
  if (segment !== '')
    throw failure('api.failed', { reason: 'Network segments are not supported in this version of Consul' })
  if (place.Vec.length !== dimensions) throw failure('api.failed', { reason: 'incompatible coordinate' })
  rights.require('node', 'write', nodeNameIn(registry.state, node))
  const isKept = keptCoordinateHeader.toLowerCase() in request.headers
  registry.updateCoordinate({ node, coordinate: coordinateOf(place) }, { isKept })
  const isStored = isKept && registry.state.coordinateOf(node) !== undefined
  return isStored
    ? { ...emptyReply, headers: { ...emptyReply.headers, [keptCoordinateHeader]: '1' } }
    : emptyReply
}
