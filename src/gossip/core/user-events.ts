/** Messages from one member to all others. Each is delivered once, however it arrives. */
import { failure } from '../../base/failure.ts'
import type { ReceivedEvent, UserEvent } from '../ports.ts'
import { asUserMessage, encodeSerf, type EventMessage, type SharedState } from '../wire/serf-messages.ts'
import type { BroadcastQueue } from './broadcast-queue.ts'
import type { Context } from './context.ts'
import { broadcastBytesMax } from './packet-sender.ts'
import { Recent } from './recent.ts'

/** serf's default limit for name and payload together, and also for the encoded message. */
export const ownBytesMax = 512

type Content = Pick<UserEvent, 'name' | 'payload'>

export class UserEvents {
  readonly #context: Context
  readonly #queue: BroadcastQueue
  readonly #recent = new Recent<Content>((a, b) => a.name === b.name && a.payload.equals(b.payload))

  constructor(context: Context, queue: BroadcastQueue) {
    this.#context = context
    this.#queue = queue
  }

  get clock(): Recent<Content>['clock'] {
    return this.#recent.clock
  }

  /** Throws `gossip.event-too-long`. */
  fire({ name, payload, coalesce }: UserEvent): void {
    refuseLong(Buffer.byteLength(name) + payload.length, 'before')
    const event = { lTime: this.clock.time, name, payload, cc: coalesce }
    const message = encodeSerf('userEvent', event)
    refuseLong(message.length, 'after')
    this.receive(event)
    this.#queue.add({ bytes: asUserMessage(message) })
  }

  /** Returns true if the event is new and must be passed on. */
  receive({ lTime, name, payload, cc }: EventMessage): boolean {
    // An event that does not fit into a packet came over TCP and cannot be passed on.
    if (name.length + payload.length > broadcastBytesMax(this.#context)) return false
    // Received bytes are a view of their packet, so copy what is kept.
    const content = { name, payload: Buffer.from(payload) }
    if (!this.#recent.isNew(lTime, content)) return false
    this.#context.effects.userEvents.push({ ...content, coalesce: cc, lTime } satisfies ReceivedEvent)
    return true
  }

  /** Ignores events from before this time. */
  ignoreBefore(lTime: number): void {
    this.#recent.ignoreBefore(lTime)
  }

  /** The next exchange of state would carry them into another pool, whose hosts would act on them. */
  forget(): void {
    this.#recent.clear()
  }

  /** Recent events, for members that missed some. */
  shared(): SharedState['events'] {
    return this.#recent.slots().map(({ lTime, received }) => ({ lTime, events: received }))
  }

  merge(slots: SharedState['events']): void {
    for (const { lTime, events } of slots) {
      for (const { name, payload } of events) this.receive({ lTime, name, payload, cc: false })
    }
  }
}

function refuseLong(bytes: number, stage: 'before' | 'after'): void {
  if (bytes > ownBytesMax) throw failure('gossip.event-too-long', { bytes, bytesMax: ownBytesMax, stage })
}
