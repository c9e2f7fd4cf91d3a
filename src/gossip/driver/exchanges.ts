/** The exchanges of state that this member begins: its joins, and those that the core asks for. */
import { formatAddress, type Address } from '../../base/net/address.ts'
import type { Exchange } from '../core/context.ts'
import type { PoolCore } from '../core/pool-core.ts'
import { sameAddress } from '../core/roster.ts'
import type { JoinAnswer, PoolMember } from '../ports.ts'
import type { NameCheck } from './name-check.ts'
import { resolveAddress } from './resolve.ts'
import type { Streams } from './streams.ts'

export type OnAnswer = (answer: JoinAnswer) => void

interface ExchangesParts {
  readonly core: PoolCore
  /** Runs a call that changes the core. */
  readonly input: (feed: () => void) => void
  readonly isStopped: () => boolean
  readonly streams: Pick<Streams, 'ask'>
  readonly timeoutMs: number
  readonly nameCheck: Pick<NameCheck, 'findConflict'>
  readonly advertised: Address
  readonly bound: Address
  /** The members from before the restart. */
  readonly before: readonly (readonly [name: string, address: string])[]
}

export class Exchanges {
  readonly #parts: ExchangesParts

  constructor(parts: ExchangesParts) {
    this.#parts = parts
  }

  /** Resolves with the reason if the exchange failed. */
  async #exchange(to: Address, join: boolean, onAnswer?: OnAnswer): Promise<string | undefined> {
    const { core, input, isStopped, streams, timeoutMs, nameCheck } = this.#parts
    if (isStopped()) return 'this agent is stopping'
    try {
      const answer = await streams.ask(to, { frame: core.request(to, join), timeoutMs })
      if (answer.kind === 'error' || answer.kind === 'refused') return answer.body
      if (answer.kind !== 'pushPull') return 'its answer is not a pool state'
      onAnswer?.(this.#answerOf(to, core.serf.swim.remote.liveMembers(answer.body.nodes)))
      let refusal: string | undefined
      input(() => {
        refusal = core.merge(answer.body, true, to)
      })
      return refusal ?? (join ? await nameCheck.findConflict(answer.body.nodes) : undefined)
    } catch (error) {
      return (error as Error).message
    }
  }

  /** For an exchange in the core's effects. */
  async carryOut({ to, join }: Exchange): Promise<void> {
    const { core, input } = this.#parts
    const reason = await this.#exchange(to, join)
    if (reason !== undefined && !join) input(() => core.exchangeFailed(to, reason))
  }

  /** Joins every address that the text resolves to. */
  async joinAll(text: string, onAnswer?: OnAnswer): Promise<{ reached: number; reason: string }> {
    try {
      const targets = await resolveAddress(text, this.#parts.advertised.port)
      const reasons = await Promise.all(
        targets.map(async (to) => (this.#isOwn(to) ? undefined : this.#exchange(to, true, onAnswer))),
      )
      const reached = reasons.filter((reason) => reason === undefined).length
      return { reached, reason: `${text}: ${reasons.join(', ')}` }
    } catch (error) {
      return { reached: 0, reason: `${text}: ${(error as Error).message}` }
    }
  }

  #answerOf(from: Address, members: readonly PoolMember[]): JoinAnswer {
    const contact = members.find(({ host, port }) => host === from.host && port === from.port)
    const isFromSavedMember = this.#parts.before.some(
      ([name, address]) => name === contact?.name && address === formatAddress(from),
    )
    return { from, members, isFromSavedMember }
  }

  #isOwn(address: Address): boolean {
    return [this.#parts.advertised, this.#parts.bound].some((own) => sameAddress(own, address))
  }
}
