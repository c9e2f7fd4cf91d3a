/** The intention methods that Consul agents call. */
import { Malformed } from '../../../formats/msgpack/malformed.ts'
import { fieldsOf, listOf, textOf, type Fields, type Value } from '../../../formats/msgpack/value.ts'
import {
  pathOf,
  put,
  queryOf,
  read,
  type Json,
  type Method,
  type Methods,
  type Target,
} from '../../../consul-rpc/methods/method.ts'
import { membersOf } from '../../../records/decode.ts'
import { list } from '../../../records/types.ts'
import { allowedServices } from './allowed.ts'
import { intention, queryName } from './intention.ts'

const root = '/v1/connect/intentions'
const intentions = list(intention)
const packed = (json: unknown): Value => intentions.write(intentions.fromJson(json))

/** Includes the peer, partition and namespace, so that the endpoint can reject them. */
function fullName(fields: Fields, end: '' | 'Source' | 'Destination'): string {
  const [peer, partition, name] = ['Peer', 'Partition', 'Name'].map((part) => textOf(fields[end + part])) as [
    string,
    string,
    string,
  ]
  const namespace = textOf(fields[end ? `${end}NS` : 'Namespace'])
  if (peer) return `peer:${peer}/${name}`
  const scope = `${partition || 'default'}/${namespace || 'default'}/`
  return scope === 'default/default/' ? queryName(name) : scope + name
}

function namesIn(value: Value): { readonly source: string; readonly destination: string } {
  return {
    source: fullName(fieldsOf(value), 'Source'),
    destination: fullName(fieldsOf(value), 'Destination'),
  }
}

function matchedNames({ Match }: Fields): readonly string[] {
  return listOf(fieldsOf(Match)['Entries']).map((entry) => fullName(fieldsOf(entry), ''))
}

function change({ Datacenter, Op, Intention }: Fields): Target {
  const given = intention.read(Intention)
  const body = intention.toJson(given)
  const dc = textOf(Datacenter)
  const byId = { path: pathOf(`${root}/{ID}`, fieldsOf(Intention)), query: queryOf({ dc }) }
  const byNames = { path: `${root}/exact`, query: queryOf({ dc, ...namesIn(Intention) }) }
  switch (textOf(Op)) {
    case 'create':
      return { ...put(root, body), method: 'POST', query: byId.query }
    case 'update':
      return { ...put(root, body), ...byId }
    case 'upsert':
      return { ...put(root, body), ...byNames }
    case 'delete':
      return { method: 'DELETE', ...(given.id ? byId : byNames) }
    default:
      throw new Malformed(`Invalid Intention operation: ${textOf(Op)}`)
  }
}

/** An error must never look like an empty list. */
const strict = (method: Method): Method => ({ ...method, expects: [] })

export const intentionMethods: Methods = {
  'Intention.Apply': { request: change, result: (json) => membersOf(json)['ID'] ?? '' },
  'Intention.List': strict(read(root, (json) => ({ Intentions: packed(json), DataOrigin: 'config' }))),
  'Intention.Get': strict(
    read(
      ({ Exact }) => (Exact ? `${root}/exact` : `${root}/{IntentionID}`),
      (json) => ({ Intentions: packed([json]) }),
      ({ Exact }) => (Exact ? namesIn(Exact) : {}),
    ),
  ),
  'Intention.Match': strict(
    read(
      `${root}/match`,
      (json, args) => ({
        Matches: matchedNames(args)
          .map((name) => (json as Json)[name])
          .map((found) => (found ? packed(found) : null)),
      }),
      (args) => ({ by: textOf(fieldsOf(args['Match'])['Type']), name: matchedNames(args) }),
    ),
  ),
  'Internal.GatewayIntentions': strict(
    read(
      ({ Match }) =>
        pathOf('/v1/internal/ui/gateway-intentions/{Name}', fieldsOf(listOf(fieldsOf(Match)['Entries'])[0])),
      (json) => ({ Intentions: packed(json) }),
    ),
  ),
  'Internal.IntentionUpstreams': strict(
    read('/v1/internal/mesh/upstreams/{ServiceName}', (json) => ({
      Services: allowedServices.fromJson(json).map(({ name }) => ({ Name: name })),
    })),
  ),
  'Intention.Check': strict(
    read(
      `${root}/check`,
      (json) => json as Json,
      ({ Check }) => ({ ...namesIn(Check), 'source-type': textOf(fieldsOf(Check)['SourceType']) }),
    ),
  ),
}
