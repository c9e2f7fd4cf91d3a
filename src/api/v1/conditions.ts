/** Only in Proconsul: what is wrong with the servers. It works without a leader, when it is needed most. */
import { apiRequest, type ApiReply } from '../../ports/request.ts'
import type { Call } from '../call.ts'
import { refuseForeign } from '../reading/read-options.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'
import { tokenHeaders } from '../rights.ts'

interface ConditionJson {
  readonly Node: string
  readonly Code: string
  readonly Message: string
}

/** Leaves out servers that do not answer, or have a release without this endpoint. */
export async function listConditions(
  { registry }: RegistryContext,
  { request, query }: Call,
): Promise<ApiReply> {
  refuseForeign(request, registry.datacenter)
  const own = registry
    .conditions()
    .map(({ node, code, message }) => ({ Node: node, Code: code, Message: message }))
  if (query.has('local')) return jsonReply(own)
  const asked = { ...apiRequest('GET', `${request.path}?local`), headers: tokenHeaders(request) }
  const answers = (await registry.fromOtherServers(asked)).filter(({ status }) => status === 200)
  const others = answers.flatMap(({ body }) => JSON.parse(body.toString()) as ConditionJson[])
  return jsonReply([...own, ...others].toSorted((a, b) => a.Node.localeCompare(b.Node)))
}
