/** Consul's user events: gossip events with an ID, and with filters that each agent applies to itself. */
import { isFailure } from '../../base/failure.ts'
import type { Listeners } from '../../base/listeners.ts'
import type { Logger } from '../../base/logger.ts'
import { Reader } from '../../formats/msgpack/reader.ts'
import { Writer } from '../../formats/msgpack/writer.ts'
import { ownBytes } from '../../base/own-bytes.ts'
import { Budget } from '../../base/budget.ts'
import { compilePattern } from '../../formats/pattern.ts'
import { isUuid } from '../../domain/uuid.ts'
import type { GossipPool, ReceivedEvent as GossipEvent } from '../../gossip/index.ts'
import type { LocalAgent } from '../../ports/local-services.ts'
import type { EventFeed, ReceivedEvent, UserEvent } from '../../ports/events.ts'

const prefix = 'consul:event:'
const newLeader = 'consul:new-leader'
/** Follows the leader's name in that event, which Consul only logs. */
const newStateNote = ' (new state)'
/** The only version of the event format. */
const version = 1
export const retainedMax = 256
/** Event that requests running a command. It is not delivered to followers of events. */
const remoteExecution = '_rexec'

/** Throws `gossip.event-too-long`. */
export function fireEvent(pool: GossipPool, event: UserEvent): void {
  const { id, name, payload, nodeFilter, serviceFilter, tagFilter } = event
  const texts = Object.entries({ ID: id, n: name, nf: nodeFilter, sf: serviceFilter, tf: tagFilter })
  const given = texts.filter(([, text]) => text)
  const writer = new Writer()
  writer.map(given.length + 2)
  for (const [key, text] of given) {
    writer.text(key)
    writer.text(text)
  }
  writer.text('p')
  writer.binary(payload)
  writer.text('v')
  writer.unsigned(version)
  pool.fireEvent({ name: prefix + name, payload: writer.finish(), coalesce: false })
}

/** Makes all agents compare their catalog entries soon. */
export function announceLeader(pool: GossipPool, { hasNewState = false } = {}): void {
  const payload = Buffer.from(pool.self().name + (hasNewState ? newStateNote : ''))
  pool.fireEvent({ name: newLeader, payload, coalesce: false })
}

export function onNewLeader(pool: GossipPool, run: (hasNewState: boolean) => void): () => void {
  return pool.onUserEvent(({ name, payload }) => {
    if (name === newLeader) run(payload.includes(newStateNote))
  })
}

interface FeedParts {
  readonly pool: GossipPool
  readonly local: Pick<LocalAgent, 'services'>
  readonly log: Logger
  /** Notified when the agent has moved to another cluster. */
  readonly moves: Pick<Listeners, 'add'>
  /** Undefined: remote execution is disabled. */
  readonly execute: ((order: Buffer) => void) | undefined
}

/** The events received by this agent that match their filters. */
export function followEvents(parts: FeedParts): EventFeed {
  let events: readonly ReceivedEvent[] = []
  const listeners = new Set<(event: ReceivedEvent) => void>()
  parts.moves.add(() => (events = []))
  parts.pool.onUserEvent((received) => {
    const event = received.name.startsWith(prefix) ? read(received) : undefined
    if (!event || !isMeant(event, parts)) return
    if (event.name === remoteExecution) return parts.execute?.(event.payload)
    parts.log.info('received an event', { event: event.name, id: event.id })
    events = [...events.slice(1 - retainedMax), event]
    for (const listener of listeners) listener(event)
  })
  return {
    recent: () => events,
    onUserEvent(listener) {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
  }
}

const isText = (value: unknown): value is string => typeof value === 'string'

/** Undefined for events that are not Consul's, or of a later version. */
function read({ payload, lTime }: GossipEvent): ReceivedEvent | undefined {
  const { ID: id, n: name, p = Buffer.alloc(0), nf = '', sf = '', tf = '', v } = parse(payload)
  if (!isText(id) || !isUuid(id)) return undefined
  if (v !== version || !isText(name) || !isText(nf) || !isText(sf) || !isText(tf)) return undefined
  if (!(p instanceof Uint8Array)) return undefined
  return {
    id,
    name,
    payload: ownBytes(Buffer.from(p)),
    nodeFilter: nf,
    serviceFilter: sf,
    tagFilter: tf,
    lTime,
  }
}

function parse(payload: Buffer): Readonly<Record<string, unknown>> {
  const fields = new Map<string, unknown>()
  try {
    const reader = new Reader(payload)
    for (let left = reader.mapLength(); left > 0; left--) {
      const name = reader.text()
      const kind = reader.nextKind()
      if (kind === 'raw') fields.set(name, name === 'p' ? reader.raw() : reader.text())
      else if (kind === 'integer') fields.set(name, reader.exactInteger())
      else reader.skip()
    }
    return Object.fromEntries(fields)
  } catch {
    // Any member of the pool can send arbitrary data under this name.
    return {}
  }
}

function isMeant(event: ReceivedEvent, { pool, local }: FeedParts): boolean {
  const { nodeFilter, serviceFilter, tagFilter } = event
  const budget = new Budget('the event filters take too long')
  try {
    if (nodeFilter && !compilePattern(nodeFilter, budget).foundIn(pool.self().name, budget)) return false
    if (!serviceFilter) return true
    const [service, tag] = [compilePattern(serviceFilter, budget), compilePattern(tagFilter, budget)]
    return [...local.services().values()].some(
      ({ id, name, tags }) =>
        (service.foundIn(id, budget) || service.foundIn(name, budget)) &&
        (!tagFilter || tags.some((each) => tag.foundIn(each, budget))),
    )
  } catch (error) {
    if (isFailure(error, 'pattern.malformed') || isFailure(error, 'limits.too-costly')) return false
    throw error
  }
}
