/** Number of registered items, counted as in Consul: `/v1/operator/usage`. */
import { compareKeys } from '../../base/order.ts'
import { withoutCaller, type ApiReply } from '../../ports/request.ts'
import { statesOf } from '../../ports/namespaces.ts'
import { routedHeader } from '../../ports/route.ts'
import { failure } from '../../base/failure.ts'
import type { NodeWithServices } from '../../state/reader.ts'
import type { Call } from '../call.ts'
import { encodeJson } from '../../consul-json/encode.ts'
import { read, type RegistryContext } from '../reading/registry-context.ts'
import { visibleToAll } from '../reading/visibility.ts'
import { jsonReply } from '../replies.ts'
import { forEachInSteps, runSteps } from '../../base/steps.ts'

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
    query: registry.state.nodesWithServices(),
    form: 'usage',
    visible: visibleToAll,
    encode: async (nodes) => encodeJson(await countsOf([nodes])),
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

/** Not cached, because no index covers all namespaces. */
async function countAll({ registry, namespaces }: RegistryContext): Promise<object> {
  const catalogs: (readonly NodeWithServices[])[] = []
  for (const state of statesOf(registry.state, namespaces).values()) {
    const query = state.nodesWithServices()
    const steps = query.prepare?.()
    if (steps) await runSteps(steps)
    catalogs.push(query.run().value)
  }
  return countsOf(catalogs)
}

async function countsOf(catalogs: readonly (readonly NodeWithServices[])[]): Promise<object> {
  const nodeNames = new Set<string>()
  const names = new Set<string>()
  const ofKind = new Map<string, number>()
  const count = (kind: string): unknown => ofKind.set(kind, (ofKind.get(kind) ?? 0) + 1)
  const counts = { all: 0, consul: 0 }
  for (const [at, nodes] of catalogs.entries())
    await forEachInSteps(nodes, ({ node, services }) => {
      nodeNames.add(node.name.toLowerCase())
      for (const { name, kind, connect } of services) {
        names.add(`${at} ${name.toLowerCase()}`)
        count(kind)
        if (connect?.native) count('connect-native')
        if (kind === '' && name === 'consul') counts.consul += 1
      }
      counts.all += services.length
    })
  return {
    Services: names.size,
    ServiceInstances: counts.all,
    ConnectServiceInstances: Object.fromEntries(meshKinds.map((kind) => [kind, ofKind.get(kind) ?? 0])),
    BillableServiceInstances: (ofKind.get('') ?? 0) - counts.consul,
    Nodes: nodeNames.size,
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
