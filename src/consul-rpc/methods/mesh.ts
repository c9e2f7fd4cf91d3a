/** The parts of Consul's service mesh that we lack. The mesh features declare the methods of all other parts. */
import { textOf } from '../../formats/msgpack/value.ts'
import { read, refused, Unsupported, type Methods } from './method.ts'
import { rowsOf } from './records.ts'

/** There are no peers, so nothing is imported or exported. The query only provides the index to wait for. */
const ofPeers = read('/v1/config/exported-services', () => ({}))

const onlyVirtualIps =
  'transparent proxies reach only the virtual IPs that servers assign; put a destination into the catalog, behind a terminating gateway'

/**
 * Every transparent proxy asks for its destinations, and only data from Consul can have any. An empty list would
 * take them away from running proxies. After an error, they keep those that they have.
 */
const destinations = read('/v1/config/service-defaults', (entries) => {
  if (rowsOf(entries).some((entry) => entry['Destination'])) throw new Unsupported(onlyVirtualIps)
  return { Services: [] }
})

const federation = refused('datacenters cannot be joined through mesh gateways; use retry_join_wan')

export const meshMethods: Methods = {
  'Internal.ExportedPeeredServices': ofPeers,
  'Internal.PeeredUpstreams': ofPeers,
  'Internal.IntentionUpstreamsDestination': destinations,
  'Internal.ServiceGateways': refused(onlyVirtualIps),
  'Internal.AssignManualServiceVIPs': refused(onlyVirtualIps),
  'FederationState.Get': federation,
  'FederationState.List': federation,
  'FederationState.ListMeshGateways': federation,
  'Internal.ServiceTopology': read('/v1/catalog/connect/{ServiceName}', (proxies, { ServiceKind }) => {
    if (rowsOf(proxies).length > 0 || textOf(ServiceKind) !== '')
      throw new Unsupported('servers do not compute the topology of the mesh; see its intentions instead')
    // Agents require the structure, even if it is empty.
    return { ServiceTopology: { MetricsProtocol: 'tcp', TransparentProxy: false } }
  }),
}
