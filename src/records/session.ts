/** A session can hold locks until its node or one of its checks fails, or its TTL expires. */
import { field, record, stamps, type ObjectOf, type Stamped } from './record.ts'
import { choice, list, milliseconds, number, orNil, text, texts, type Type } from './types.ts'

/** JSON has nanoseconds here, unlike for all other durations. */
const lockDelay: Type<number> = { ...milliseconds, shape: number.shape, toJson: (ms) => Math.round(ms * 1e6) }

const serviceCheck = record({ id: field('ID', text), namespace: field('Namespace', text) })

export const sessionFields = {
  id: field('ID', text),
  name: field('Name', text),
  /** As spelled by the client. */
  node: field('Node', text),
  /** After the session ends, its keys cannot be locked for this long. One minute at most. */
  lockDelayMs: field('LockDelay', lockDelay),
  /** What happens to the keys that the session holds when it ends. */
  behavior: field('Behavior', choice('release', 'delete')),
  /** As written by the client, e.g. `10s`. Empty if the session needs no renewal. */
  ttl: field('TTL', text),
  /** The check IDs as old clients give them. */
  checks: field('Checks', texts, { empty: 'omitted' }),
  nodeChecks: field('NodeChecks', orNil(texts)),
  serviceChecks: field('ServiceChecks', orNil(list(serviceCheck))),
}

export interface SessionData extends ObjectOf<typeof sessionFields> {}
export interface SessionRecord extends SessionData, Stamped {}

export const session = record(
  { ...sessionFields, ...stamps },
  { jsonOrder: ['ID', 'Name', 'Node', 'LockDelay', 'Behavior', 'TTL', 'NodeChecks', 'ServiceChecks'] },
)
