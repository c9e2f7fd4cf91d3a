/** The story of one link in the leader's log. */
import type { Clock } from '../../../base/clock.ts'
import { LogThrottle } from '../../../base/log-throttle.ts'
import type { Fields, Logger } from '../../../base/logger.ts'
import { withoutSecret, type PeerError } from '../protocol/peer-error.ts'
import { roleOf, type Peering, type Role } from '../state/peerings.ts'

/** A peer can connect and disconnect, or change the text of its errors, ten times a second. */
const linesMax = 12

export class LinkLog {
  readonly #log: Logger
  readonly #role: Role
  readonly #streamLines: LogThrottle
  readonly #stateLines: LogThrottle
  #loggedCause: string | undefined
  #unloggedState: Peering['state'] | undefined
  #omitted = 0

  constructor(peering: Peering, log: Logger, clock: Pick<Clock, 'nowMs'>) {
    this.#log = log.child({ peer: peering.name })
    this.#streamLines = new LogThrottle(log, clock, { linesMax })
    this.#stateLines = new LogThrottle(log, clock, { linesMax })
    this.#role = roleOf(peering)
  }

  started(address: string): void {
    this.#loggedCause = undefined
    this.#write('info', 'a peering stream has started', { role: this.#role.kind, address })
  }

  ended(address: string, lastedMs: number, error: PeerError): void {
    const { message } = this.#role.kind === 'dialer' ? withoutSecret(error, this.#role.secret) : error
    const seconds = Math.round(lastedMs / 1_000)
    this.#write('info', 'a peering stream has ended', { address, seconds, cause: message })
  }

  /** A cause that was omitted is still new at the next call. */
  failed(cause: string): void {
    if (cause === this.#loggedCause) return
    if (this.#write('warn', 'a peering has no stream', { cause })) this.#loggedCause = cause
  }

  /** The line waits for `flushState`, in place of an older one. */
  changed(state: Peering['state']): void {
    if (this.#unloggedState) this.#omitted++
    this.#unloggedState = state
  }

  /** A closed link gets no later chance, so its last state may exceed the limit. */
  flushState({ isClosed }: { readonly isClosed: boolean }): void {
    const state = this.#unloggedState
    if (!state || (this.#stateLines.admit() === undefined && !isClosed)) return
    this.#unloggedState = undefined
    this.#emit('info', 'the state of a peering has changed', { state })
  }

  /** Returns false if the line is omitted. The next line that is written counts those. */
  #write(level: 'info' | 'warn', sentence: string, fields: Fields): boolean {
    const hasRoom = this.#streamLines.admit() !== undefined
    if (hasRoom) this.#emit(level, sentence, fields)
    else this.#omitted++
    return hasRoom
  }

  #emit(level: 'info' | 'warn', sentence: string, fields: Fields): void {
    this.#log[level](sentence, { ...fields, ...(this.#omitted > 0 && { omittedLines: this.#omitted }) })
    this.#omitted = 0
  }
}
