/** The requests of a watch, and the form in which its handler receives the responses. */
import { locate, queryText, type Located, type PathOf } from '../../sdk/src/transport/request.ts'
import type { Subject, Watch } from '../config/watches.ts'
import { exactText, parseExact } from '../formats/exact-json.ts'

export type WatchQuery = Pick<Watch, 'subject' | 'datacenter' | 'stale'>

/** Returns the path and query. */
export function targetOf({ subject, datacenter, stale }: WatchQuery): string {
  const { path, query } = requestOf(subject)
  return path + queryText({ ...query, filter: subject.filter || undefined, dc: datacenter, stale })
}

function requestOf(subject: Subject): Located {
  switch (subject.type) {
    case 'key':
      return locate('GET /v1/kv/{key}', { path: keyOf(subject.key) })
    case 'keyprefix':
      return locate('GET /v1/kv/{key}', { path: keyOf(subject.prefix), query: { recurse: true } })
    case 'service': {
      const query = { tag: subject.tags, passing: subject.passingOnly }
      return locate('GET /v1/health/service/{service}', { path: subject, query })
    }
    case 'checks': {
      if (subject.service !== undefined)
        return locate('GET /v1/health/checks/{service}', { path: { service: subject.service } })
      const state = (subject.state ?? 'any') as PathOf<'GET /v1/health/state/{state}'>['state']
      return locate('GET /v1/health/state/{state}', { path: { state } })
    }
    case 'event':
      return locate('GET /v1/event/list', { query: { name: subject.name || undefined } })
    case 'connect_roots':
      return locate('GET /v1/agent/connect/ca/roots')
    case 'connect_leaf':
      return locate('GET /v1/agent/connect/ca/leaf/{service}', { path: subject })
    case 'agent_service':
      return locate('GET /v1/agent/service/{id}', { path: { id: subject.serviceId } })
    default:
      return locate(`GET /v1/catalog/${subject.type}`)
  }
}

/** Many users write a leading slash that is not part of the key. */
const keyOf = (key: string): { readonly key: string } => ({ key: key.replace(/^\//, '') })

interface Pair {
  readonly Key: string
  readonly CreateIndex: number
  readonly ModifyIndex: number
  readonly LockIndex: number
  readonly Flags: number | bigint
  readonly Value: string | null
  readonly Session?: string
  readonly Namespace?: string
}

/** Returns JSON in the form that Consul passes to handlers. An absent key is null. */
export function payloadOf({ type }: Subject, body: string): string {
  if (type !== 'key' && type !== 'keyprefix') return body.trim()
  if (body === '') return 'null'
  const pairs = (parseExact(body) as readonly Pair[]).map((pair) => {
    const { Key, CreateIndex, ModifyIndex, LockIndex, Flags, Value, Session = '', Namespace } = pair
    return { Key, CreateIndex, ModifyIndex, LockIndex, Flags, Value, Session, Namespace }
  })
  return exactText(type === 'key' ? pairs[0] : pairs)
}
