import type { QueryListener } from '../ports.ts'
import { queryFlag, type QueryMessage, type ResponseMessage } from '../wire/query-messages.ts'
import type { Timers } from './timers.ts'

/** Two from each member that a pool can have: an acknowledgement and an answer. */
const responsesMax = 131_072

interface PendingQuery {
  readonly listener: QueryListener
  /** Acknowledgements and answers received so far. */
  readonly received: Set<string>
  /** Acknowledgements and answers still expected. */
  readonly expected: Set<string>
  readonly end: () => void
}

interface Expectation {
  /** The members expected to answer, as far as we know. */
  readonly members: readonly string[]
  readonly listener: QueryListener
  readonly done: () => void
}

/** Our own queries that are waiting for answers. */
export class PendingQueries {
  readonly #timers: Timers
  /** By Lamport time and ID. */
  readonly #open = new Map<string, PendingQuery>()

  constructor(timers: Timers) {
    this.#timers = timers
  }

  /** `done` is called once, after the timeout or when all members have answered. */
  open({ lTime, id, flags, timeoutNs }: QueryMessage, { members, listener, done }: Expectation): void {
    const end = (): void => {
      if (!this.#open.delete(`${lTime} ${id}`)) return
      stopWaiting()
      done()
    }
    const stopWaiting = this.#timers.after(timeoutNs / 1e6, end)
    const expected = [0, flags & queryFlag.ack].flatMap((kind) =>
      members.map((name) => responseKey(kind, name)),
    )
    this.#open.set(`${lTime} ${id}`, { listener, received: new Set(), expected: new Set(expected), end })
  }

  receive({ lTime, id, from, flags, payload }: ResponseMessage): void {
    const query = this.#open.get(`${lTime} ${id}`)
    const kind = flags & queryFlag.ack
    const response = responseKey(kind, from)
    if (!query || query.received.has(response) || query.received.size >= responsesMax) return
    query.received.add(response)
    if (kind) query.listener.onAck?.(from)
    else query.listener.onAnswer({ from, payload })
    if (query.expected.delete(response) && query.expected.size === 0) query.end()
  }
}

function responseKey(kind: number, name: string): string {
  return `${kind} ${name}`
}
