/** User events: any client can send them, and each agent lists those that it received. */
import type { ReceivedEvent, UserEvent } from '../../ports/events.ts'
import type { ApiReply } from '../../ports/request.ts'
import { Budget } from '../../base/budget.ts'
import { failure, isFailure } from '../../base/failure.ts'
import { compilePattern } from '../../formats/pattern.ts'
import type { AgentContext } from '../agent-context.ts'
import type { Call } from '../call.ts'
import type { QueryString } from '../query-string.ts'
import { refuseForeign, waitOf } from '../reading/read-options.ts'
import type { RegistryContext } from '../reading/registry-context.ts'
import { jsonReply } from '../replies.ts'

/** For agents that choose the ID of an event themselves. */
const eventHeader = 'x-proconsul-event'

/** Any server can send an event. */
export function fire({ registry }: RegistryContext, { rest, query, request }: Call): ApiReply {
  refuseForeign(request, registry.datacenter)
  if (rest === '') throw failure('api.bad-request', { reason: 'Missing name' })
  const budget = new Budget('the event filters take too long to compile; simplify them')
  const event: UserEvent = {
    id: request.headers[eventHeader] ?? registry.newId(),
    name: rest,
    payload: request.body,
    nodeFilter: filterOf(query, 'node', budget),
    serviceFilter: filterOf(query, 'service', budget),
    tagFilter: filterOf(query, 'tag', budget),
  }
  if (event.tagFilter && !event.serviceFilter)
    throw failure('api.failed', { reason: 'Cannot provide tag filter without service filter' })
  registry.fireEvent(event)
  return jsonReply(eventJson(event, 0))
}

function filterOf(query: QueryString, name: 'node' | 'service' | 'tag', budget: Budget): string {
  const pattern = query.first(name) ?? ''
  try {
    compilePattern(pattern, budget)
    return pattern
  } catch (error) {
    if (!isFailure(error, 'pattern.malformed')) throw error
    throw failure('api.failed', { reason: `Invalid ${name} filter: ${error.message}` })
  }
}

/** Waits while the index equals that of the caller. Indexes of events have no order. */
export async function list(
  { events, clock }: Pick<AgentContext, 'events' | 'clock'>,
  { query, request, rights }: Call,
): Promise<ApiReply> {
  const wanted = query.first('name')
  const look = () => {
    const all = events.recent().filter((event) => !wanted || event.name === wanted)
    return rights.shown(all, ({ name }) => ({ resource: 'event', access: 'read', name }))
  }
  const find = (): readonly ReceivedEvent[] => look().rows
  const known = query.first('index')
  const waitMs = waitOf(query)
  if (known && !/^\d+$/.test(known)) throw failure('api.bad-request', { reason: 'Invalid index' })
  if (known && known === indexOf(find())) {
    const news = Promise.withResolvers<void>()
    const forget = events.onUserEvent(() => {
      if (indexOf(find()) !== known) news.resolve()
    })
    const cancelTimer = clock.after(waitMs, news.resolve)
    request.cancellation.onCancel(news.resolve)
    await news.promise
    cancelTimer()
    forget()
    await rights.renew()
  }
  const { rows: found, headers } = look()
  const rows = found.map((event) => eventJson(event, event.lTime))
  return jsonReply(rows, 200, { ...headers, 'X-Consul-Index': indexOf(found) })
}

/** 1 if there are no events. */
function indexOf(events: readonly ReceivedEvent[]): string {
  const hex = events.at(-1)?.id.replaceAll('-', '')
  return hex === undefined ? '1' : String(BigInt(`0x${hex.slice(0, 16)}`) ^ BigInt(`0x${hex.slice(16)}`))
}

function eventJson(event: UserEvent, lTime: number): object {
  const { id, name, payload, nodeFilter, serviceFilter, tagFilter } = event
  return {
    ID: id,
    Name: name,
    Payload: payload.length > 0 ? payload.toString('base64') : null,
    NodeFilter: nodeFilter,
    ServiceFilter: serviceFilter,
    TagFilter: tagFilter,
    Version: 1,
    LTime: lTime,
  }
}
