import { defaultNamespace } from '../../domain/namespace.ts'
import { agentIn, namespacesOfAgent } from '../../state/catalog/agent-nodes.ts'
import { withNamespace } from '../../consul-json/namespace.ts'
import { noteAllBelow, noteInstances, noteName } from '../../access/read-scopes.ts'
import { listedInHeader } from '../../ports/agent-sync.ts'
import type { ApiReply } from '../../ports/request.ts'
import { omissionsHeader } from '../../ports/route.ts'
import { failure } from '../../base/failure.ts'
import { fairSemaphore, filterInSteps } from '../../base/steps.ts'
import type { NodeWithServices, Query, StateReader } from '../../state/reader.ts'
import type { NodeRecord, ServiceInstance, ServiceRecord } from '../../state/records.ts'
import { cachedRead } from '../reading/cached-read.ts'
import { ownerOf, type Call } from '../call.ts'
import { nodeFields, serviceFields, serviceNodeFields } from '../filter/fields.ts'
import { filterOf, type Filter } from '../filter/filter.ts'
import { encodeJson, encodeCached } from '../../consul-json/encode.ts'
import { serviceNodeJson } from '../../consul-json/instance.ts'
import { withPeer } from '../../consul-json/peer.ts'
import { nodeJson } from '../../consul-json/node.ts'
import { nodeServiceJson } from '../../consul-json/service.ts'
import { instancesWanted, listsWanted, nodesWanted, taggedNodes } from '../reading/narrowing.ts'
import { localNodeOf } from '../reading/peers.ts'
import { recordJson, type RecordJson } from '../reading/exact-records.ts'
import { read, type ReadContext, type RegistryContext } from '../reading/registry-context.ts'
import {
  seesNodes,
  tagsOn,
  visibleInstances,
  visibleNodes,
  visibleOnNode,
  visibleOnNodes,
  visibleTags,
  type Tags,
  type Visibility,
} from '../reading/visibility.ts'
import { jsonReply } from '../replies.ts'

/** Every server can respond without the leader. In Consul the response may come from a cache. */
export function listDatacenters(
  { registry }: RegistryContext,
  { request: { scope }, query }: Call,
): ApiReply {
  if (scope.refusal !== undefined) throw failure('api.bad-request', { reason: scope.refusal })
  const headers = scope.isCached ? cachedRead(scope, registry).headers : {}
  if (!query.has('complete')) return jsonReply(registry.datacenters(), 200, headers)
  // DNS denies the names of all datacenters that are not listed.
  if (!registry.isCaughtUp()) throw failure('raft.no-leader')
  return jsonReply([...registry.datacenters(), ...registry.missingDatacenters()], 200, headers)
}

export function listNodes(context: RegistryContext, call: Call): Promise<ApiReply> {
  return answerNodes(context, call, context.registry.state.nodes())
}

export function answerNodes(
  context: ReadContext,
  call: Call,
  query: Query<readonly NodeRecord[]>,
): Promise<ApiReply> {
  noteAllBelow(call.rights.authorizer, 'node')
  const { datacenter } = context.registry
  const { form, keep } = nodesWanted(call.query)
  const filter = filterOf(call.query, nodeFields)
  return read(context, call, {
    query,
    form: form + filter.form,
    visible: visibleNodes,
    nodeOf: ({ name }) => name,
    // A long list is encoded in several turns, however few of its rows remain.
    encode: (nodes) => encodeCached(nodes.filter(keep), (node) => nodeJson(node, datacenter), filter),
  })
}

const inTurn = fairSemaphore()

export function listServices(context: RegistryContext, call: Call): Promise<ApiReply> {
  noteInstances(call.rights.authorizer)
  const { state, datacenter } = context.registry
  const filter = filterOf(call.query, serviceNodeFields)
  const { form, keep } = nodesWanted(call.query)
  const isFiltered = filter.form !== ''
  const viewer = call.rights.authorizer
  // The response then depends on the nodes of the instances, which the topic of the services does not cover.
  if (form !== '' || (viewer && !seesNodes(viewer))) call.request.lease?.end()
  const lists = listsWanted(state, call.query)
  if (form === '' && !isFiltered) return answerTags(context, call, lists.services(), visibleTags(lists))
  const isWanted = (place: NodeWithServices, service: ServiceRecord): boolean =>
    !isFiltered || filter.keep(serviceNodeJson({ ...place, service }, datacenter))
  const tagsWanted = (places: readonly NodeWithServices[]): Promise<Tags> =>
    tagsOn(
      places.filter(({ node }) => keep(node)),
      isWanted,
    )
  return read(context, call, {
    query: isFiltered ? lists.nodesWithServices() : taggedNodes(lists),
    form: form + filter.form,
    visible: visibleOnNodes(),
    cacheable: !isFiltered,
    encode: (places) => inTurn(ownerOf(call), async () => encodeTags(await tagsWanted(places))),
  })
}

export function answerTags(
  context: ReadContext,
  call: Call,
  query: Query<Tags>,
  visible: Visibility<Tags>,
): Promise<ApiReply> {
  return read(context, call, { query, form: '', visible, cacheable: true, encode: encodeTags })
}

export function encodeTags(tags: Tags): Buffer {
  return encodeJson(Object.fromEntries(tags))
}

export function readService(context: RegistryContext, call: Call): Promise<ApiReply> {
  return readInstances(context, call, context.registry.state.discovered(nameOf(call, 'service name')))
}

/** Responds with these instances, and accepts all parameters of `readService`. */
export function readInstances(
  context: ReadContext,
  call: Call,
  query: Query<readonly ServiceInstance[]>,
  visible: Visibility<readonly ServiceInstance[]> = visibleInstances,
): Promise<ApiReply> {
  noteInstances(call.rights.authorizer, call.rest)
  const { datacenter } = context.registry
  const { form, keep } = instancesWanted(call.query)
  const filter = filterOf(call.query, serviceNodeFields)
  return read(context, call, {
    cacheable: true,
    query,
    form: `catalog ${form}${filter.form} `,
    visible,
    nodeOf: localNodeOf,
    encode: (instances) =>
      encodeCached(
        instances,
        (found) =>
          keep(found) ? withNamespace(serviceNodeJson(found, datacenter), call.request.namespace) : undefined,
        filter,
      ),
  })
}

export function readNode(context: RegistryContext, call: Call): Promise<ApiReply> {
  return answerNode(context, call, nodeQuery(context.registry.state, call))
}

export function answerNode(
  context: ReadContext,
  call: Call,
  query: Query<NodeWithServices | undefined>,
): Promise<ApiReply> {
  noteName(call.rights.authorizer, 'node', nameOf(call, 'node name'))
  const { datacenter } = context.registry
  const filter = filterOf(call.query, serviceFields)
  const json = recordJson(call)
  return read(context, call, {
    query,
    form: json.form + filter.form,
    visible: visibleOnNode(),
    encode: async (found) =>
      encodeJson(
        found
          ? {
              Node: withPeer(json.node(found.node, datacenter), found.peer),
              Services: Object.fromEntries(
                (await servicesKept(found, filter)).map((service) => [
                  service.id,
                  withPeer(json.service(service), found.peer),
                ]),
              ),
            }
          : null,
      ),
  })
}

export function readNodeServices(
  context: RegistryContext,
  call: Call,
  query = nodeQuery(context.registry.state, call, call.query.has('registered')),
): Promise<ApiReply> {
  const { namespace, headers } = call.request
  const isOfSync =
    namespace === defaultNamespace && omissionsHeader in headers && call.query.has('registered')
  const answered = answerNodeServices(context, call, query)
  return isOfSync ? answered.then((reply) => withListedIn(context, call, reply)) : answered
}

function withListedIn(
  { namespaces, registry }: RegistryContext,
  { rest: node, rights }: Call,
  reply: ApiReply,
): ApiReply {
  const catalogs = Array.from(namespaces.others(), ([name, { state }]) => [name, state.catalog] as const)
  const names = namespacesOfAgent(catalogs, node, agentIn(registry.state.catalog, node))
  if (names.length === 0 || !rights.allows('node', 'write', node)) return reply
  return { ...reply, headers: { ...reply.headers, [listedInHeader]: names.join() } }
}

export function answerNodeServices(
  context: ReadContext,
  call: Call,
  query: Query<NodeWithServices | undefined>,
): Promise<ApiReply> {
  noteName(call.rights.authorizer, 'node', nameOf(call, 'node name'))
  const { datacenter } = context.registry
  const filter = filterOf(call.query, serviceFields)
  const json = recordJson(call)
  return read(context, call, {
    query,
    form: `list ${json.form}${filter.form}`,
    visible: visibleOnNode(),
    encode: async (found) =>
      encodeJson({
        Node: found ? json.node(found.node, datacenter) : null,
        Services: found ? await servicesListed(found, filter, json) : null,
      }),
  })
}

function nodeQuery(
  state: StateReader,
  call: Call,
  isRegistered = call.query.has('registered'),
): Query<NodeWithServices | undefined> {
  const name = nameOf(call, 'node name')
  return isRegistered ? state.registeredNode(name) : state.node(name)
}

/** Null if there are no services, and an empty list if the filter matches none, as in Consul. */
async function servicesListed(
  found: NodeWithServices,
  filter: Filter,
  json: RecordJson,
): Promise<readonly object[] | null> {
  if (found.services.length === 0 && filter.form === '') return null
  return (await servicesKept(found, filter)).map(json.service)
}

function servicesKept(
  { services, peer }: NodeWithServices,
  { form, keep }: Filter,
): readonly ServiceRecord[] | Promise<readonly ServiceRecord[]> {
  return form === ''
    ? services
    : filterInSteps(services, (service) => keep(withPeer(nodeServiceJson(service), peer)))
}

export function nameOf({ rest }: Call, what: string): string {
  if (rest === '') throw failure('api.bad-request', { reason: `Missing ${what}` })
  return rest
}
