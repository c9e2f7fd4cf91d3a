/** Rejects partitions and sameness groups, as Consul's Community Edition does, and namespaces that no agent has selected. */
import { badRequest, failure } from '../base/failure.ts'
import { defaultNamespace } from '../domain/namespace.ts'
import type { ClassifiedRequest } from '../ports/route.ts'
import type { QueryString } from './query-string.ts'

/** The names other than `default` that are still in a request when it reaches its handler. */
export const namespacesNamed = ({ headers }: ClassifiedRequest, query: QueryString): readonly string[] =>
  [...query.all('ns'), headers['x-consul-namespace'] ?? ''].filter(
    (name) => name !== '' && name !== defaultNamespace,
  )

export function refuseEnterprise(request: ClassifiedRequest, query: QueryString): void {
  const { route, headers } = request
  if (query.empty && !headers['x-consul-namespace'] && !headers['x-consul-partition']) return
  // The first agent removes the choice of a namespace. One of Consul passes it on, and may cache the answer
  // as that of `default`.
  const [named] = namespacesNamed(request, query)
  if (named && route.namespaces !== 'shared' && route.namespaces !== 'unless-existing') {
    const reason = `this request names the namespace ${JSON.stringify(named.slice(0, 80))}, but came through an agent that has no namespaces, such as Consul; send it to a Proconsul agent, or name none`
    throw failure('namespace.unsupported', { reason })
  }
  if (query.first('sameness-group') || query.first('sg'))
    throw badRequest(
      'sameness groups are a Consul Enterprise feature; remove the parameter, and fail over with a prepared query',
    )
  const partition = query.first('partition')
    ? 'query parameter: "partition"'
    : headers['x-consul-partition'] && 'header: "X-Consul-Partition"'
  if (partition && route.scope !== 'cluster')
    throw badRequest(
      `Invalid ${partition} - Partitions are a Consul Enterprise feature; remove it, and separate environments with namespaces`,
    )
}
