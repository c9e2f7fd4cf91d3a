/** The requests of a watch, and the form in which its handler receives the responses. */
import type { Subject, Watch } from '../config/watches.ts'
import { exactText, parseExact } from '../formats/exact-json.ts'
import { keyPath } from '../domain/key-path.ts'

export type WatchQuery = Pick<Watch, 'subject' | 'datacenter' | 'stale'>

/** Returns the path and query. */
export function targetOf({ subject, datacenter, stale }: WatchQuery): string {
  const [path, ...flags] = requestOf(subject)
  const query = [...flags]
  if (subject.filter) query.push(`filter=${encodeURIComponent(subject.filter)}`)
  if (datacenter !== undefined) query.push(`dc=${encodeURIComponent(datacenter)}`)
  if (stale) query.push('stale')
  return query.length > 0 ? `${path}?${query.join('&')}` : path
}

function requestOf(subject: Subject): readonly [path: string, ...flags: string[]] {
  switch (subject.type) {
    case 'key':
      return [`/v1/kv/${encodeKey(subject.key)}`]
    case 'keyprefix':
      return [`/v1/kv/${encodeKey(subject.prefix)}`, 'recurse']
    case 'service': {
      const tags = subject.tags.map((tag) => `tag=${encodeURIComponent(tag)}`)
      const passing = subject.passingOnly ? ['passing'] : []
      return [`/v1/health/service/${encodeURIComponent(subject.service)}`, ...tags, ...passing]
    }
    case 'checks':
      return subject.service === undefined
        ? [`/v1/health/state/${encodeURIComponent(subject.state ?? 'any')}`]
        : [`/v1/health/checks/${encodeURIComponent(subject.service)}`]
    case 'event':
      return ['/v1/event/list', ...(subject.name ? [`name=${encodeURIComponent(subject.name)}`] : [])]
    case 'connect_roots':
      return ['/v1/agent/connect/ca/roots']
    case 'connect_leaf':
      return [`/v1/agent/connect/ca/leaf/${encodeURIComponent(subject.service)}`]
    case 'agent_service':
      return [`/v1/agent/service/${encodeURIComponent(subject.serviceId)}`]
    default:
      return [`/v1/catalog/${subject.type}`]
  }
}

/** Many users write a leading slash that is not part of the key. */
const encodeKey = (key: string): string => keyPath(key.replace(/^\//, ''))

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
