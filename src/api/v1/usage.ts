/** Number of registered items, counted as in Consul: `/v1/operator/usage`. */
import { compareKeys } from '../../base/order.ts'
import { withoutCaller, type ApiReply } from '../../ports/request.ts'
import { statesOf } from '../../ports/namespaces.ts'
import { routedHeader } from '../../ports/route.ts'
import { failure } from '../../base/failure.ts'
import type { CatalogCounts } from '../../state/reader.ts'
import type { Call } from '../call.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import { read, type RegistryContext } from '../reading/registry-context.ts'
import { visibleToAll } from '../reading/visibility.ts'
import { jsonReply } from '../replies.ts'
import { forEachInSteps } from '../../base/steps.ts'

/** Kinds of services in a service mesh. `connect-native` is a property, not a kind. */
const meshKinds = [
  'api-gateway',
  'connect-native',
  'connect-proxy',
  'ingress-gateway',
  'mesh-gateway',
  'terminating-gateway',
]

interface Usage {
  readonly Usage: Readonly<Record<string, object>>
}

export async function readUsage(context: RegistryContext, call: Call): Promise<ApiReply> {
  const { registry } = context
  const isGlobal = call.query.has('global')
  if (isGlobal && call.request.headers[routedHeader] !== undefined) {
    throw failure('api.bad-request', { reason: '?global covers all datacenters; remove ?dc' })
  }
  const reply = await read(context, call, {
    query: registry.state.catalogCounts(),
    form: 'usage',
    visible: visibleToAll,
    encode: (counts) => encodeJson(usageOf([counts], counts.nodes)),
  })
  const counts =
    context.namespaces.others().size > 0
      ? await countAll(context)
      : (JSON.parse(reply.body.toString()) as object)
  const own = [registry.datacenter, counts] as const
  const others = isGlobal ? await askOthers(context, call) : []
  const usage = [own, ...others].toSorted(compareKeys)
  return jsonReply({ Usage: Object.fromEntries(usage), ...metaOf(reply) }, 200, reply.headers)
}

/** Not cached, because no index covers all namespaces. A host counts once, however many namespaces it is in. */
async function countAll({ registry, namespaces }: RegistryContext): Promise<object> {
  const states = [...statesOf(registry.state, namespaces).values()]
  const catalogs = states.map((state) => state.catalogCounts().run().value)
  const nodeNames = new Set<string>()
  for (const nodes of states.map((state) => state.nodes().run().value))
    await forEachInSteps(nodes, ({ name }) => nodeNames.add(name.toLowerCase()))
  return usageOf(catalogs, nodeNames.size)
}

function usageOf(catalogs: readonly CatalogCounts[], nodes: number): object {
  const sum = (read: (counts: CatalogCounts) => number): number =>
    catalogs.reduce((total, counts) => total + read(counts), 0)
  const ofKind = (kind: string): number =>
    sum(({ native, byKind }) => (kind === 'connect-native' ? native : (byKind.get(kind) ?? 0)))
  return {
    Services: sum(({ services }) => services),
    ServiceInstances: sum(({ instances }) => instances),
    ConnectServiceInstances: Object.fromEntries(meshKinds.map((kind) => [kind, ofKind(kind)])),
    BillableServiceInstances: sum(({ billable }) => billable),
    Nodes: nodes,
  }
}

/** Datacenters that do not respond are omitted, as in Consul. */
async function askOthers(
  { registry, log }: RegistryContext,
  { request }: Call,
): Promise<(readonly [string, object])[]> {
  const ask = async (datacenter: string): Promise<(readonly [string, object])[]> => {
    const { status, body } = await registry.inDatacenter(datacenter, { ...withoutCaller(request), query: '' })
    if (status === 200) return Object.entries((JSON.parse(body.toString()) as Usage).Usage)
    log.warn('a datacenter did not report its usage', { datacenter, reason: body.toString() })
    return []
  }
  return (await Promise.all(registry.datacenters().slice(1).map(ask))).flat()
}

/** The body repeats values of the headers, as in Consul. */
function metaOf({ headers }: ApiReply): object {
  return {
    Index: Number(headers['X-Consul-Index']),
    LastContact: Number(headers['X-Consul-Lastcontact']) * 1e6,
    KnownLeader: headers['X-Consul-Knownleader'] === 'true',
    ConsistencyLevel: headers['X-Consul-Effective-Consistency'],
    NotModified: false,
    Backend: 0,
    ResultsFilteredByACLs: false,
  }
}
