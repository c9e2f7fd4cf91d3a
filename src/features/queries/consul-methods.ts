/** The prepared query RPC methods that Consul agents call. */
import { fieldsOf, numberOf, textOf, type Fields } from '../../formats/msgpack/value.ts'
import {
  givenOf,
  pathOf,
  put,
  queryOf,
  read,
  type Json,
  type Methods,
  type Target,
} from '../../consul-rpc/methods/method.ts'
import { instancesResult } from '../../consul-rpc/methods/records.ts'

function queryChange({ Datacenter, Op, Query }: Fields): Target {
  const definition = fieldsOf(Query)
  const query = queryOf({ dc: textOf(Datacenter) })
  const body = { ...definition, CreateIndex: undefined, ModifyIndex: undefined }
  if (textOf(Op) === 'create')
    return { ...put('/v1/query', givenOf(body, ['NodeMeta', 'ServiceMeta']) ?? {}), method: 'POST', query }
  const path = pathOf('/v1/query/{ID}', definition)
  return textOf(Op) === 'delete'
    ? { method: 'DELETE', path, query }
    : { ...put(path, givenOf(body, ['NodeMeta', 'ServiceMeta']) ?? {}), query }
}

/** Sorting by distance needs the agent's node or its client's address. */
function originOf({ Agent, Source }: Fields): Readonly<Record<string, string>> {
  const [node, address] = [textOf(fieldsOf(Agent)['Node']), textOf(fieldsOf(Source)['Ip'])]
  return {
    'x-proconsul-node': encodeURIComponent(node),
    ...(address !== '' && { 'x-forwarded-for': address }),
  }
}

const queriesResult = (Queries: unknown): object => ({ Queries })

const execute = read(
  '/v1/query/{QueryIDOrName}/execute',
  (json) => ({ ...(json as Json), Nodes: instancesResult((json as Json)['Nodes']) }),
  ({ Limit, Connect }) => ({ limit: numberOf(Limit), connect: Connect === true && 'true' }),
)

export const queryMethods: Methods = {
  'PreparedQuery.Apply': {
    request: queryChange,
    result: (json, _, { Query }) => (json as Json | null)?.['ID'] ?? textOf(fieldsOf(Query)['ID']),
  },
  'PreparedQuery.List': read('/v1/query', queriesResult),
  'PreparedQuery.Get': { ...read('/v1/query/{QueryID}', queriesResult), expects: [] },
  'PreparedQuery.Explain': {
    ...read('/v1/query/{QueryIDOrName}/explain', (json) => json as Json),
    expects: [],
  },
  'PreparedQuery.Execute': {
    ...execute,
    request: (args) => ({ ...(execute.request?.(args) as Target), headers: originOf(args) }),
    expects: [],
  },
}
