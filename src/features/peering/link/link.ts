/** What the leader knows about the connection of one peering, across its streams. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Repeat } from '../../../server/leader/task-loop.ts'
import { PeerError } from '../protocol/peer-error.ts'
import type { Peering } from '../state/peerings.ts'
import type { Session } from './session.ts'

export class Link {
  /** Ends when the leadership does, or when the peering is deleted or gets another peer. */
  readonly life = new Cancellation()
  /** As it was when the link was opened. */
  readonly peering: Peering
  session: Session | undefined
  /** The peer has said that it has deleted its half. */
  isTerminated = false
  /** See `Peering`. Undefined until a stream has proven the secret. */
  pairedNamespace: string | undefined
  /** Why there is no stream, with the remedy. */
  lastError: string | undefined
  lastHeartbeatMs: number | undefined
  lastReceiveMs: number | undefined
  lastSendMs: number | undefined
  /** Since when each shared name has had no usable instance, by the monotonic clock. */
  emptySinceMs: ReadonlyMap<string, number> = new Map()
  readonly #repeat: Repeat
  readonly #onChange: () => void
  #lastProblems: readonly string[] = []

  constructor(peering: Peering, repeat: Repeat, onChange: () => void) {
    this.peering = peering
    this.#repeat = repeat
    this.#onChange = onChange
  }

  /** A broken stream has repaired nothing, so its problems stand until the next one has been applied. */
  get problems(): readonly string[] {
    const { importer, exporter } = this.session ?? {}
    if (!importer?.isApplied || !exporter) return this.#lastProblems
    return [...importer.problems.values(), ...exporter.problems.values()]
  }

  /** Resolves with the reason why the stream has ended. */
  run(session: Session): Promise<PeerError> {
    // The older stream may come from a leader that has vanished without closing it.
    this.session?.end(new PeerError('ended', 'a newer stream has replaced this one'))
    this.session = session
    return session.run(this.#repeat)
  }

  release(session: Session): void {
    if (this.session !== session) return
    this.#lastProblems = this.problems
    this.session = undefined
    this.#onChange()
  }

  close({ isDeleted }: { readonly isDeleted: boolean }): void {
    this.life.cancel()
    if (isDeleted) this.session?.terminate()
    else this.session?.end(new PeerError('not-leader', 'this server no longer holds the stream'))
  }
}
