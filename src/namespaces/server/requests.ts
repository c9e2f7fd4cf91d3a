/** The innermost layer of a server: hands each request to the API of its namespace. */
import { defaultNamespace } from '../../domain/namespace.ts'
import { untilDeleted } from '../api/until-deleted.ts'
import { failure } from '../../base/failure.ts'
import { replyOf, type ApiReply } from '../../ports/request.ts'
import { needsLeader, type ClassifiedHandler, type ClassifiedRequest } from '../../ports/route.ts'
import { namesOutsideBody } from '../api/named.ts'
import {
  affectsAllError,
  withNamespaceHeader,
  isServedInNamespaces,
  onlyInDefaultError,
  requireValidName,
} from '../api/rules.ts'
import { namespaceGone } from '../../state/namespaces/stores.ts'
import type { NamespaceApi, ServedNamespace, ServerNamespaces } from './namespaces.ts'

type Directory = Pick<ServerNamespaces<NamespaceApi>, 'get' | 'root'>

export function inItsNamespace(namespaces: Directory, inDefault: ClassifiedHandler): ClassifiedHandler {
  return (request) => {
    const { namespace, route } = request
    if (route.namespaces === 'unless-existing') {
      const names = [namespace, ...namesOutsideBody(request).map(({ name }) => name)]
      const existing = names.find((name) => namespaces.get(name))
      if (existing) return Promise.resolve(replyOf(affectsAllError(request, existing)))
    }
    if (namespace === defaultNamespace) return inDefault(request)
    const answered =
      route.namespaces === 'shared'
        ? inDefault({ ...request, namespace: defaultNamespace })
        : answer(namespaces, namespace, request)
    return answered.then(
      (reply) => withNamespaceHeader(namespace, reply),
      (error: unknown) => replyOf(error),
    )
  }
}

async function answer(namespaces: Directory, name: string, request: ClassifiedRequest): Promise<ApiReply> {
  if (!isServedInNamespaces(request.route)) throw onlyInDefaultError(request, name)
  if (!namespaces.get(name)) {
    requireValidName(name)
    // This server may only be behind. Agents discard their cache when they hear that a namespace is gone, so
    // even a stale read needs the leader's word for that.
    await namespaces.root.readBarrier('default')
  }
  const served = namespaces.get(name)
  if (!served || request.receipt?.result === namespaceGone) throw failure('namespace.unknown', { name })
  const { handler } = served.api ?? (await served.opened)
  const reply = await untilDeleted(served.lifetime, handler, withLeaseOn(served, request))
  // The read has waited for a barrier or a change, and has then used a store that no longer counts.
  const isOutdated = served.lifetime.cancelled && !needsLeader(request)
  return isOutdated ? answer(namespaces, name, request) : reply
}

function withLeaseOn({ registry }: ServedNamespace<unknown>, request: ClassifiedRequest): ClassifiedRequest {
  const { lease } = request
  if (!lease) return request
  return {
    ...request,
    lease: { ...lease, cover: (terms) => lease.cover({ ...terms, store: registry.state }) },
  }
}
