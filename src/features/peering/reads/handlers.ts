/** Answers `?peer` on four routes of the core. The dispatcher refuses it on all others. */
import { noteInstances } from '../../../access/read-scopes.ts'
import { ownerOf, type Call } from '../../../api/call.ts'
import { serviceNodeFields } from '../../../api/filter/fields.ts'
import { filterOf } from '../../../api/filter/filter.ts'
import { nodesWanted } from '../../../api/reading/narrowing.ts'
import { readOptions } from '../../../api/reading/read-options.ts'
import { read, type RegistryContext } from '../../../api/reading/registry-context.ts'
import { tagsOn, visibleInstances } from '../../../api/reading/visibility.ts'
import type { Handlers } from '../../../api/routing/route.ts'
import { registryRoutes } from '../../../api/routing/routes.ts'
import * as catalog from '../../../api/v1/catalog.ts'
import * as health from '../../../api/v1/health.ts'
import { failure } from '../../../base/failure.ts'
import { fairSemaphore, forEachInSteps } from '../../../base/steps.ts'
import { serviceNodeJson } from '../../../consul-json/instance.ts'
import type { Namespaces } from '../../../ports/namespaces.ts'
import type { ApiReply } from '../../../ports/request.ts'
import type { NodeWithServices, Query } from '../../../state/reader.ts'
import type { ServiceInstance } from '../../../state/records.ts'
import { foldCase } from '../../../state/topics.ts'
import { countPeerings } from '../link/pairs.ts'
import { peeringTable } from '../state/peerings.ts'
import { allImports, importedInstances, importedNode } from './queries.ts'

type PeerRead = (context: RegistryContext, call: Call, peer: string) => Promise<ApiReply>
type AllNamespaces = Pick<Namespaces, 'root' | 'others'>

const readHealth: PeerRead = (context, call, peer) =>
  health.readInstances(context, call, instancesAsked(context, call, peer))

const readService: PeerRead = (context, call, peer) =>
  catalog.readInstances(context, call, instancesAsked(context, call, peer))

const readNode: PeerRead = (context, call, peer) =>
  catalog.answerNode(context, call, importedNode(context.registry.state, peer, call.rest))

function instancesAsked(
  { registry }: RegistryContext,
  call: Call,
  peer: string,
): Query<readonly ServiceInstance[]> {
  return importedInstances(registry.state, peer, catalog.nameOf(call, 'service name'))
}

const inTurn = fairSemaphore()

const listServices: PeerRead = (context, call, peer) => {
  noteInstances(call.rights.authorizer)
  const { state, datacenter } = context.registry
  const filter = filterOf(call.query, serviceNodeFields)
  const { form, keep } = nodesWanted(call.query)
  const isWanted = (instance: ServiceInstance): boolean =>
    keep(instance.node) && (filter.form === '' || filter.keep(serviceNodeJson(instance, datacenter)))
  const encode = async (instances: readonly ServiceInstance[]): Promise<Buffer> => {
    const places: NodeWithServices[] = []
    await forEachInSteps(
      instances,
      (each) => isWanted(each) && places.push({ node: each.node, services: [each.service] }),
    )
    return catalog.encodeTags(await tagsOn(places))
  }
  return read(context, call, {
    query: allImports(state, peer),
    form: `tags ${form}${filter.form}`,
    visible: visibleInstances,
    cacheable: filter.form === '',
    encode: (instances) => inTurn(ownerOf(call), () => encode(instances)),
  })
}

/** By the handler that answers without `?peer`. */
const peerReads = new Map<unknown, PeerRead>([
  [health.readService, readHealth],
  [catalog.readService, readService],
  [catalog.listServices, listServices],
  [catalog.readNode, readNode],
])

export function peerReadHandlers(namespaces: AllNamespaces): Handlers<RegistryContext> {
  return (context) =>
    registryRoutes.flatMap((route) => {
      const readFromPeer = peerReads.get(route.handler)
      if (!readFromPeer) return []
      const answer = (call: Call): Promise<ApiReply> =>
        answerForPeer(context, call, { namespaces, readFromPeer })
      return [[route, answer, undefined, 'with-peer']]
    })
}

/**
 * An unknown peer has no services, as in Consul. But a datacenter without any peering refuses: `migrate` carries no
 * peerings, and until they are created again, an empty list would make templates overwrite their good files.
 * Agents of Consul get the empty list even then, or templates that name a peer would stop following
 * their local services.
 */
async function answerForPeer(
  context: RegistryContext,
  call: Call,
  { namespaces, readFromPeer }: { readonly namespaces: AllNamespaces; readonly readFromPeer: PeerRead },
): Promise<ApiReply> {
  const { registry } = context
  const { request } = call
  const peer = foldCase(request.scope.peer ?? '')
  const isKnown = (): boolean => registry.state.table(peeringTable).rows().get(peer) !== undefined
  const isRefused = (): boolean => !isKnown() && !request.peer?.isLegacy && countPeerings(namespaces) === 0
  if (isRefused()) {
    // This server may not have applied the first peering yet.
    await registry.readBarrier(readOptions(call, context, true).mode)
    if (isRefused()) throw failure('peering.none')
  }
  const asked = { ...call, request: { ...request, scope: { ...request.scope, peer: undefined } } }
  const reply = await readFromPeer(context, asked, peer)
  // This answer also depends on the peerings of other namespaces, which the topics of its query do not cover.
  if (!isKnown()) request.lease?.end()
  // The deletion of the last peering may have ended a blocking query.
  if (isRefused()) throw failure('peering.none')
  return reply
}
