/** The part of the state that only a mesh gateway has: all services of its datacenter, and the gateways of the others. */
import { urlOf } from '../../../../sdk/src/transport/request.ts'
import { decodeJson } from '../../../follow/follow.ts'
import { isPartial } from '../../../ports/request.ts'
import { foldCase } from '../../../state/topics.ts'
import { entryFromJson } from '../entries/entry.ts'
import type { ServiceResolver } from '../entries/kinds/service-resolver.ts'
import { servicesPath } from '../mesh-gateways/routes.ts'
import { required } from './derive.ts'
import type { Query } from './answers.ts'
import type {
  CommonState,
  Endpoint,
  MeshGatewayState,
  ForwardedService,
  Registration,
} from './proxy-state.ts'
import { endpointsQuery } from './queries.ts'
import { gatewaysQuery } from './through-gateways.ts'
import { keepIfSame } from './unchanged.ts'
import type { Reading } from './upstream.ts'

const servicesQuery: Query<{ readonly names: readonly string[]; readonly hasHidden: boolean }> = {
  subject: 'the services of the mesh',
  target: `${servicesPath}?stale`,
  decode: (reply) => ({
    names: decodeJson(reply) as string[],
    hasHidden: isPartial(reply),
  }),
}

/** Keyed by case-folded name. */
const resolversQuery: Query<ReadonlyMap<string, ServiceResolver>> = {
  subject: 'the service-resolver entries',
  target: urlOf('GET /v1/config/{kind}', { path: { kind: 'service-resolver' }, query: { stale: true } }),
  decode(reply) {
    const all = (decodeJson(reply) as unknown[]).map((json) => entryFromJson('service-resolver', json))
    return new Map(all.map((each) => [foldCase(each.name), each]))
  },
}

/** This endpoint cannot block, so it is polled. The response is ordered by round trip time, so it is sorted here. */
const datacentersQuery: Query<readonly string[]> = {
  subject: 'the list of datacenters',
  target: urlOf('GET /v1/catalog/datacenters'),
  decode: (reply) => (decodeJson(reply) as string[]).toSorted(),
}

const none: readonly Endpoint[] = []

export function readMeshGateway(
  reading: Reading,
  { datacenter: own }: Registration,
  previous: MeshGatewayState | undefined,
): Omit<MeshGatewayState, keyof CommonState> | undefined {
  const listed = required(reading.read(servicesQuery))
  const resolvers = required(reading.read(resolversQuery))
  const datacenters = readDatacenters(reading, own, previous?.datacenters)
  if (!listed || !resolvers) return undefined
  if (listed.value.hasHidden)
    reading.problems.add(
      'the token may not read all services, so some are unreachable; it needs service:read',
    )
  const before = new Map(previous?.services.map((each) => [each.name, each]))
  const services = listed.value.names.map((name) =>
    readService(reading, { name, resolver: resolvers.value.get(foldCase(name)) }, own, before.get(name)),
  )
  return {
    kind: 'mesh-gateway',
    services: keepIfSame(previous?.services, services),
    datacenters: keepIfSame(previous?.datacenters, datacenters),
  }
}

type Datacenters = MeshGatewayState['datacenters']

/** A server that has just started lists no other datacenters, so a datacenter stays until it is known to have no gateways. */
function readDatacenters(reading: Reading, own: string, previous: Datacenters = new Map()): Datacenters {
  const listed = reading.optional(reading.read(datacentersQuery))?.value ?? []
  const kept = [...previous].flatMap(([name, gateways]) => (gateways.length > 0 ? [name] : []))
  const others = [...new Set([...listed, ...kept])]
    .toSorted()
    .filter((name) => name !== own)
    .map((name) => {
      const gateways = reading.endpoints(reading.read(gatewaysQuery(name, own)))?.value
      if (gateways?.problem) reading.problems.add(gateways.problem)
      return [name, gateways?.endpoints ?? none] as const
    })
  // An Envoy that predates the watch may still know other datacenters.
  if (others.length === 0) reading.isLate = true
  return new Map(others)
}

function readService(
  reading: Reading,
  { name, resolver }: Pick<ForwardedService, 'name' | 'resolver'>,
  datacenter: string,
  previous: ForwardedService | undefined,
): ForwardedService {
  const subsets = Object.entries({ '': { filter: '', onlyPassing: false }, ...resolver?.subsets })
  const unknownSubsets: string[] = []
  const endpoints = subsets.map(([subsetName, subset]) => {
    const query = endpointsQuery({ service: name, datacenter, subset }, { datacenter, instances: 'connect' })
    const answer = reading.instances(name, query)
    if (answer.is === 'late') unknownSubsets.push(subsetName)
    const before = previous?.endpoints.get(subsetName)
    // A subset with a new filter keeps its instances until the new ones are known.
    const meanwhile = answer.is === 'pending' || before?.length === 0 ? before : undefined
    return [subsetName, reading.endpoints(answer)?.value ?? meanwhile ?? []] as const
  })
  return keepIfSame(previous, {
    name,
    resolver,
    endpoints: keepIfSame<ForwardedService['endpoints']>(previous?.endpoints, new Map(endpoints)),
    unknownSubsets: keepIfSame(previous?.unknownSubsets, unknownSubsets),
  })
}
