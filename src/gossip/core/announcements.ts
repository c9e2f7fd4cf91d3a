/** The gossip about members. Each member has at most one message, in the queue of its urgency. */
import { parseIp } from '../../base/ip.ts'
import { encodeSwim, type Accusation } from '../wire/swim-messages.ts'
import { BroadcastQueue, type Broadcast } from './broadcast-queue.ts'
import { peersMax, type Peer } from './roster.ts'

/** `own`: about this member. `refutation`: another member is alive, and running suspicions would declare it dead. */
export type Urgency = 'own' | 'refutation' | 'routine'

export function encodeAlive({ name, address, incarnation, meta, versions }: Peer): Buffer {
  const addr = parseIp(address.host) ?? Buffer.alloc(0)
  return encodeSwim('alive', {
    incarnation,
    node: name,
    addr,
    port: address.port,
    meta,
    vsn: Buffer.from(versions),
  })
}

export class Announcements {
  readonly queues: Readonly<Record<Urgency, BroadcastQueue>>

  constructor(sendsMax: () => number) {
    const queue = (): BroadcastQueue => new BroadcastQueue({ lengthMax: () => peersMax, sendsMax })
    this.queues = { own: queue(), refutation: queue(), routine: queue() }
  }

  get length(): number {
    return Object.values(this.queues).reduce((sum, { length }) => sum + length, 0)
  }

  alive(peer: Peer, urgency: Urgency, finished?: () => void): void {
    this.#add(urgency, { bytes: encodeAlive(peer), subject: peer.name, ...(finished && { finished }) })
  }

  accuse(kind: 'suspect' | 'dead', accusation: Accusation): void {
    this.#add('routine', { bytes: encodeSwim(kind, accusation), subject: accusation.node })
  }

  leave({ name, incarnation }: Peer, finished: () => void): void {
    this.#add('own', {
      bytes: encodeSwim('dead', { incarnation, node: name, from: name }),
      subject: name,
      finished,
    })
  }

  #add(urgency: Urgency, broadcast: Broadcast & { readonly subject: string }): void {
    if (urgency !== 'own')
      this.queues[urgency === 'routine' ? 'refutation' : 'routine'].remove(broadcast.subject)
    this.queues[urgency].add(broadcast)
  }
}
