/** Detects other datacenters that are lost entirely. Their last known instances look healthy, but nothing confirms that. */
import { Cancellation } from '../../../base/cancellation.ts'
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import { ReplyError } from '../../../base/reply-error.ts'
import type { Stop } from '../../../base/stop.ts'
import type { Follow } from '../../../follow/follow.ts'
import { apiRequest } from '../../../ports/request.ts'
import { isSilence, lossMs, probePath } from './datacenter-loss.ts'

const probeIntervalMs = 5_000
/** A proxy that reconnects within this time does not return to a lost datacenter. */
const rememberedMs = 60_000

interface Probed {
  readonly changes: Listeners
  readonly probing: Cancellation
  subscribers: number
  isLost: boolean
}

/** All watches in a process share one probe per datacenter. The probe needs no token, and is never served from a cache. */
export class LostDatacenters {
  readonly #follow: Follow
  readonly #log: Logger
  readonly #probed = new Map<string, Probed>()
  /** Until when a datacenter that is no longer probed still counts as lost. */
  readonly #lostUntilMs = new Map<string, number>()

  constructor(follow: Follow, log: Logger) {
    this.#follow = follow
    this.#log = log
  }

  /** Only for a datacenter with a subscriber. */
  has(datacenter: string): boolean {
    return this.#probed.get(datacenter)?.isLost ?? false
  }

  subscribe(datacenter: string, onChange: () => void): Stop {
    const probed = this.#probed.get(datacenter) ?? this.#start(datacenter)
    const forget = probed.changes.add(onChange)
    probed.subscribers++
    return () => {
      forget()
      if (--probed.subscribers > 0) return
      probed.probing.cancel()
      this.#probed.delete(datacenter)
      if (probed.isLost) this.#lostUntilMs.set(datacenter, this.#follow.clock.nowMs() + rememberedMs)
    }
  }

  #start(datacenter: string): Probed {
    const nowMs = this.#follow.clock.nowMs()
    for (const [name, untilMs] of this.#lostUntilMs) if (untilMs < nowMs) this.#lostUntilMs.delete(name)
    const isLost = this.#lostUntilMs.delete(datacenter)
    const probed = { changes: new Listeners(), probing: new Cancellation(), subscribers: 0, isLost }
    this.#probed.set(datacenter, probed)
    void this.#run(datacenter, probed)
    return probed
  }

  async #run(datacenter: string, probed: Probed): Promise<void> {
    const { clock } = this.#follow
    const { probing } = probed
    /** Since when all probes have contradicted `isLost`. */
    let sinceMs: number | undefined
    while (!probing.cancelled) {
      const isSilent = await this.#isSilent(datacenter, probing)
      sinceMs = isSilent === !probed.isLost ? (sinceMs ?? clock.nowMs()) : undefined
      if (sinceMs !== undefined && clock.nowMs() - sinceMs >= lossMs) {
        sinceMs = undefined
        probed.isLost = !probed.isLost
        if (isSilent)
          this.#log.warn('no server in a datacenter responds; calls prefer their failover targets', {
            datacenter,
          })
        else this.#log.info('a lost datacenter is responding again; calls return to it', { datacenter })
        probed.changes.notify()
      }
      await pause(clock, probeIntervalMs, probing)
    }
  }

  /** Undefined if the probe reveals nothing about that datacenter, such as when the agent or the local servers fail. */
  async #isSilent(datacenter: string, probing: Cancellation): Promise<boolean | undefined> {
    const reply = await this.#follow
      .ask(apiRequest('GET', probePath(datacenter)), probing)
      .catch(() => undefined)
    if (reply?.status === 200) return false
    return reply && isSilence(new ReplyError(reply).code) ? true : undefined
  }
}
