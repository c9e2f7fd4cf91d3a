/** Nodes, services and checks. See also `exact-records.ts`. */
import { parseIp } from '../../base/ip.ts'
import { numberOf, textOf, type Fields } from '../../formats/msgpack/value.ts'
import {
  done,
  givenOf,
  put,
  read,
  readPlain,
  type Json,
  type Methods,
  type Parameters,
  textsOf,
} from './method.ts'
import { checksResult, instancesResult, rowsOf } from './records.ts'

/** Older agents send a single tag. */
function tagsOf({ TagFilter, ServiceTags, ServiceTag }: Fields): Parameters {
  if (TagFilter !== true) return {}
  const tags = textsOf(ServiceTags) ?? []
  return { tag: tags.length > 0 ? tags : textOf(ServiceTag) }
}

const mergeOf = ({ MergeCentralConfig }: Fields): Parameters => ({
  'merge-central-config': MergeCentralConfig === true,
})

/** Since Consul 1.21, agents expect the server to filter. For older ones, this field is missing. */
const healthFilters = { all: 0, notCritical: 1, passing: 2 } as const

const isCritical = ({ Status }: Json): boolean => Status === 'critical'

const kindOf = ({ Connect, Ingress }: Fields): string =>
  Connect === true ? 'connect' : Ingress === true ? 'ingress' : 'service'

const hasAddress = ({ ServiceAddress }: Fields): boolean => textOf(ServiceAddress) !== ''

/** For reverse DNS lookups. Agents only use the name, and compare the address. */
function serviceAt(owner: unknown, { Datacenter, ServiceAddress }: Fields): readonly Json[] {
  const { kind, name } = (owner ?? {}) as Json
  return kind === 'service' ? [{ ServiceName: name, ServiceAddress, Datacenter }] : []
}

export const catalogMethods: Methods = {
  'Catalog.Deregister': {
    request: ({ Datacenter, Node, ServiceID, CheckID }) =>
      put('/v1/catalog/deregister', givenOf({ Datacenter, Node, ServiceID, CheckID }) ?? {}),
    result: done,
  },
  'Catalog.ListDatacenters': readPlain('/v1/catalog/datacenters'),
  'Catalog.ListNodes': read('/v1/catalog/nodes', (Nodes) => ({ Nodes })),
  'Catalog.ListServices': read('/v1/catalog/services', (Services) => ({ Services })),
  // Only mesh gateways ask for this. The mesh knows no shared names, so it still calls their local instances.
  'Catalog.ServiceList': read(
    '/v1/catalog/services',
    (services) => ({ Services: Object.keys(services ?? {}).map((Name) => ({ Name })) }),
    () => ({ local: true }),
  ),
  'Catalog.ServiceNodes': read(
    (args) =>
      hasAddress(args)
        ? `/v1/internal/dns/resident/${parseIp(textOf(args['ServiceAddress']))?.toString('hex')}`
        : `/v1/catalog/${kindOf(args)}/{ServiceName}`,
    (json, args) => ({ ServiceNodes: hasAddress(args) ? serviceAt(json, args) : json }),
    (args) => ({ ...tagsOf(args), ...mergeOf(args) }),
  ),
  'Catalog.VirtualIPForService': {
    ...readPlain('/v1/internal/mesh/virtual-ip/{ServiceName}'),
    // Agents send the name of another datacenter as a peer name.
    result: (address, _, { PeerName }) => (textOf(PeerName) === '' ? address : ''),
  },
  'Catalog.GatewayServices': read('/v1/catalog/gateway-services/{ServiceName}', (Services) => ({ Services })),

  'Health.ServiceNodes': read(
    (args) => `/v1/health/${kindOf(args)}/{ServiceName}`,
    (json, { HealthFilterType }) => {
      const isWanted = ({ Checks }: Json): boolean =>
        numberOf(HealthFilterType) !== healthFilters.notCritical || !rowsOf(Checks).some(isCritical)
      return { Nodes: instancesResult(rowsOf(json).filter(isWanted)) }
    },
    (args) => ({
      ...tagsOf(args),
      ...mergeOf(args),
      passing: numberOf(args['HealthFilterType']) === healthFilters.passing,
      // Agents filter by status themselves, and know nothing of protection or of weight 0.
      'protect-status': 'passing',
      'zero-weight': 'critical',
    }),
  ),
  'Health.ServiceChecks': read('/v1/health/checks/{ServiceName}', checksResult),
  'Health.ChecksInState': read('/v1/health/state/{State}', checksResult),
}
