/** The methods with which sidecars on Consul agents request chains and defaults. */
import { encodeValues, fieldsOf, listOf, numberOf, textOf } from '../../../formats/msgpack/value.ts'
import { freshnessOf, read, type Methods } from '../../../consul-rpc/methods/method.ts'
import { chain, readChain } from './chain.ts'
import { resolvedDefaults } from './defaults.ts'

export const chainMethods: Methods = {
  'DiscoveryChain.Get': {
    ...read(
      '/v1/discovery-chain/{Name}',
      (json) => ({ Chain: chain.write(readChain(json)) }),
      ({ EvaluateInDatacenter, OverrideProtocol, OverrideConnectTimeout, OverrideMeshGateway }) => ({
        'compile-dc': textOf(EvaluateInDatacenter),
        'override-protocol': textOf(OverrideProtocol),
        'override-connect-timeout': OverrideConnectTimeout ? `${numberOf(OverrideConnectTimeout)}ns` : '',
        'override-mesh-gateway': textOf(fieldsOf(OverrideMeshGateway)['Mode']),
      }),
    ),
    expects: [],
  },
  'ConfigEntry.ResolveServiceConfig': {
    ...read(
      '/v1/internal/mesh/defaults/{Name}',
      () => ({}),
      ({ UpstreamServiceNames, MeshGateway }) => ({
        upstream: listOf(UpstreamServiceNames)
          .map(fieldsOf)
          .filter(({ Peer }) => textOf(Peer) === '')
          .map(({ ServiceName }) => textOf(fieldsOf(ServiceName)['Name'])),
        'mesh-gateway': textOf(fieldsOf(MeshGateway)['Mode']),
      }),
    ),
    // Agents expect this reply as an encoded value in a byte string.
    result: (json, reply) =>
      encodeValues({ ...resolvedDefaults.write(resolvedDefaults.fromJson(json)), ...freshnessOf(reply) }),
    expects: [],
  },
}
