import type { Address } from '../../base/address.ts'
import type { PoolMember, PoolSettings } from '../ports.ts'
import { formatIp, parseIp } from '../../base/ip.ts'
import { decodeConflictAnswer, encodeConflictAnswer } from '../wire/serf-messages.ts'
import type { Context } from './context.ts'
import type { Queries } from './queries.ts'

/** A member that moved is known by its new address after this time. */
const settleMs = 10_000
const queryName = '_serf_conflict'
/** The numbers that serf uses. */
const statuses: readonly (PoolMember['status'] | 'none')[] = ['none', 'alive', 'leaving', 'left', 'failed']

interface NameConflictParts {
  readonly context: Context
  readonly queries: Queries
  readonly self: () => PoolMember
  readonly find: (name: string) => PoolMember | undefined
  readonly lost: PoolSettings['nameLost']
  readonly claimed: PoolSettings['nameClaimed']
}

/**
 * Resolves name conflicts: when two members use the same name, the
 * other members are asked which one they know.
 */
export class NameConflict {
  readonly #parts: NameConflictParts
  #asking = false

  constructor(parts: NameConflictParts) {
    this.#parts = parts
    parts.queries.answer(queryName, ({ payload }) => this.#answer(payload.toString('utf8')))
  }

  /** Another member was seen with our name. */
  detected(claimant: PoolMember): void {
    this.#parts.claimed?.(claimant)
    if (this.#asking || !this.#parts.lost) return
    this.#asking = true
    this.#parts.context.timers.after(settleMs, () => this.#ask())
  }

  #ask(): void {
    const { context, queries, self, lost } = this.#parts
    // The few members of a short answer are no majority.
    if (context.expectedMembers > 0) return void context.timers.after(settleMs, () => this.#ask())
    const { name, host, port } = self()
    let answers = 0
    const holders: Address[] = []
    const listener = {
      onAnswer: ({ payload }: { readonly payload: Buffer }): void => {
        answers += 1
        const member = decodeConflictAnswer(payload)
        const address = member && { host: formatIp(member.addr) ?? '', port: member.port }
        const other = address && (address.host !== host || address.port !== port)
        if (other && statuses[member.status] === 'alive') holders.push(address)
      },
    }
    queries.ask({ name: queryName, payload: Buffer.from(name) }, listener, () => {
      this.#asking = false
      const [holder] = holders
      // Without any answer we know nothing. Serf would give up the name in that case.
      if (holder && holders.length > answers / 2) lost?.(holder)
    })
  }

  /** The members in conflict must not answer. */
  #answer(name: string): Buffer | undefined {
    if (name === this.#parts.self().name) return undefined
    const member = this.#parts.find(name)
    if (!member) return encodeConflictAnswer(undefined)
    const [protocolMin, protocolMax, protocolCur, delegateMin, delegateMax, delegateCur] = member.versions
    return encodeConflictAnswer({
      name,
      addr: parseIp(member.host) ?? Buffer.alloc(0),
      port: member.port,
      tags: new Map(Object.entries(member.tags)),
      status: statuses.indexOf(member.status),
      protocolMin,
      protocolMax,
      protocolCur,
      delegateMin,
      delegateMax,
      delegateCur,
    })
  }
}
