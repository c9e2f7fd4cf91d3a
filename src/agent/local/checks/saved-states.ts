/** Preserves check results and remaining TTLs across an agent restart. */
import { ownerOf } from '../../../state/container-marks.ts'
import type { CheckData, ServiceData } from '../../../state/records.ts'
import type { CheckState, StateJournal } from '../files/state-journal.ts'
import type { LocalAgentParts } from '../settings.ts'
import { expiredOutput } from './check-output.ts'
import type { HeldCheck } from './held-check.ts'
import type { LiveCheck } from './live-check.ts'

export class SavedStates {
  /** How long an announced restart may take; undefined if there is none. */
  restartMs: number | undefined
  /** Remaining TTL of TTL checks when the previous process exited, until they start. */
  readonly ttlLeftMs = new Map<string, number>()
  readonly #journal: StateJournal | undefined
  readonly #wallNowMs: () => number
  readonly #boot: LocalAgentParts['boot']

  constructor(journal: StateJournal | undefined, parts: Pick<LocalAgentParts, 'wallNowMs' | 'boot'>) {
    this.#journal = journal
    this.#wallNowMs = parts.wallNowMs
    this.#boot = parts.boot
  }

  /** Whether a check without a saved result may inherit the result in the catalog. Soon after a boot, that result predates the boot. */
  get mayInherit(): boolean {
    return !this.#boot?.isRecent
  }

  isOfThisBoot({ bootId }: CheckState): boolean {
    return bootId === this.#boot?.id
  }

  /** A reboot stops containers and the probed applications. Release 0.5.0 did not save a boot ID. */
  isUnconfirmed({ action }: HeldCheck, state: CheckState, service: ServiceData | undefined): boolean {
    if (state.isMasked) return true
    const lasts = action?.kind === 'ttl' && !(service && ownerOf(service))
    return !lasts && state.bootId !== undefined && this.#boot?.isLaterThan(state.bootId) === true
  }

  /** Without `data`, the state is removed. */
  save(id: string, data: CheckData | undefined, live: LiveCheck | undefined, isMasked: boolean): void {
    if (!this.#journal) return
    const leftMs = live?.ttlLeftMs(this.restartMs) ?? this.ttlLeftMs.get(id)
    const ttlEndsAtMs = leftMs === undefined ? undefined : this.#wallNowMs() + leftMs
    const bootId = this.#boot?.id
    this.#journal.write(
      id,
      data && {
        id,
        status: data.status,
        output: data.output,
        ttlEndsAtMs,
        bootId,
        isMasked: isMasked || undefined,
      },
    )
  }

  /** The check with its saved result. It is critical if its TTL expired in the meantime. */
  restore({ data, action }: HeldCheck, state: CheckState | undefined, discardsOutput: boolean): CheckData {
    const output = discardsOutput ? '' : (state?.output ?? data.output)
    const restored = { ...data, status: state?.status ?? data.status, output }
    if (state?.ttlEndsAtMs === undefined || action?.kind !== 'ttl') return restored
    const leftMs = state.ttlEndsAtMs - this.#wallNowMs()
    this.ttlLeftMs.set(data.id, leftMs)
    return leftMs > 0 ? restored : { ...data, status: 'critical', output: expiredOutput(output) }
  }
}
