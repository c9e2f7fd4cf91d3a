/**
 * The alerts that no leader would send: there is none, or it has other watches. Each server sends these itself,
 * under its own name. They cannot pass through the log, so a server that restarts has forgotten them.
 */
import { exponentialBackoff } from '../../base/backoff.ts'
import { Cancellation } from '../../base/cancellation.ts'
import type { ConditionCode } from '../../domain/condition.ts'
import { pause } from '../../base/pause.ts'
import type { Stop } from '../../base/stop.ts'
import type { GossipPool } from '../../gossip/index.ts'
import type { Registry } from '../../ports/registry.ts'
import { hasOtherWatches } from './agreement.ts'
import { seesDetails } from './conditions.ts'
import { deliver, type Deliver } from './deliver.ts'
import { formats, isStateful } from './formats.ts'
import { changeOf, conditionPrefix, type Outgoing } from './records.ts'
import type { WatchParts } from './running-watch.ts'
import type { HealthWatch } from './settings.ts'
import { isSilenced } from './silences/table.ts'

export interface DirectParts extends Pick<WatchParts, 'clock' | 'log' | 'authorizerOf'> {
  readonly registry: Pick<Registry, 'state' | 'datacenter' | 'nowMs' | 'newId' | 'raft' | 'conditions'>
  readonly pool: Pick<GossipPool, 'self' | 'member'>
  /** The current settings. */
  readonly watches: () => readonly HealthWatch[]
  readonly deliver?: Deliver
}

/** How long each problem must last. Servers differ for a while whenever an operator changes their watches. */
const delaysMs = { 'no-leader': 30_000, 'notifications-differ': 300_000 } as const satisfies Partial<
  Record<ConditionCode, number>
>
type Code = keyof typeof delaysMs

const lookEveryMs = 1_000
const retryDelayMs = exponentialBackoff({ min: 1_000, max: 30_000 })

/** What one watch has to tell its receiver about one problem of one server. */
interface Alert {
  readonly watch: string
  readonly code: Code
  readonly server: string
  /** In seconds since 1970. */
  readonly since: number
  /** The receiver may have it as open. */
  isOpen: boolean
  hasEnded: boolean
  dueAtMs: number
  failures: number
  isSending: boolean
  /** The message whose last attempt failed. It keeps its ID, by which receivers recognise a duplicate. */
  unsent?: { readonly id: string; readonly hasEnded: boolean } | undefined
}

export class DirectAlerts {
  readonly #parts: DirectParts
  readonly #running = new Cancellation()
  readonly #alerts = new Map<string, Alert>()
  readonly #sinceMs = new Map<Code, number>()
  /** Servers may have alerted before this one started, or while it had no leader, and may be gone by now. */
  #mayHaveOrphans: boolean

  constructor(parts: DirectParts) {
    this.#parts = parts
    this.#mayHaveOrphans = parts.registry.state.metadata('cluster-id') !== undefined
  }

  start(): Stop {
    const run = async (): Promise<void> => {
      for (; !this.#running.cancelled; await pause(this.#parts.clock, lookEveryMs, this.#running))
        this.#look()
    }
    void run()
    return () => this.#running.cancel()
  }

  #look(): void {
    const { registry, pool, clock } = this.#parts
    const leader = registry.raft().servers.find((server) => server.leader)?.node
    if (leader !== undefined && this.#mayHaveOrphans) this.#resolveOrphans(leader)
    this.#follow('no-leader', leader === undefined)
    this.#follow('notifications-differ', leader !== undefined && hasOtherWatches(pool, leader))
    for (const [key, alert] of this.#alerts) {
      const watch = this.#parts.watches().find(({ name }) => name === alert.watch)
      if (alert.isSending) continue
      if (!watch || (alert.hasEnded && !alert.isOpen)) this.#alerts.delete(key)
      else if (clock.nowMs() >= alert.dueAtMs) void this.#send(watch, alert)
    }
  }

  #follow(code: Code, isPresent: boolean): void {
    const { registry, pool, clock } = this.#parts
    const server = pool.self().name
    const nowMs = clock.nowMs()
    if (!isPresent) {
      if (!this.#sinceMs.delete(code)) return
      for (const alert of this.#alerts.values())
        if (alert.code === code && !alert.hasEnded) Object.assign(alert, { hasEnded: true, dueAtMs: nowMs })
      return
    }
    const sinceMs = this.#sinceMs.getOrInsert(code, nowMs)
    // A server that waits to join or form a cluster has no leader either, but does not raise the condition.
    if (nowMs - sinceMs < delaysMs[code] || this.#detailsOf(code) === undefined) return
    this.#mayHaveOrphans ||= code === 'no-leader'
    if (isSilenced(registry.state, { node: server, service: '' }, registry.nowMs())) return
    for (const { name, hasConditions } of this.#parts.watches()) {
      if (!hasConditions) continue
      const alert = this.#alertOf(name, code, server, nowMs - sinceMs)
      if (alert.hasEnded) Object.assign(alert, { hasEnded: false, dueAtMs: nowMs })
    }
  }

  /** Only a receiver that keeps alerts open needs this, and it ignores the end of an alert that it does not have. */
  #resolveOrphans(leader: string): void {
    const { registry, pool } = this.#parts
    this.#mayHaveOrphans = false
    const { name: self } = pool.self()
    // The catalog still has the servers that a recovery has just removed from the group.
    const listed = registry.state
      .instances('consul')
      .run()
      .value.map(({ node }) => node.name)
    const servers = leader === self ? [self, ...listed] : [self]
    for (const { name, hasConditions, format } of this.#parts.watches()) {
      if (!hasConditions || !isStateful(format)) continue
      const orphans = servers.map((server) => this.#alertOf(name, 'no-leader', server, 0))
      // An operator may have restarted this server to correct its watches.
      orphans.push(this.#alertOf(name, 'notifications-differ', self, 0))
      for (const alert of orphans) Object.assign(alert, { isOpen: true, hasEnded: true, dueAtMs: 0 })
    }
  }

  #alertOf(watch: string, code: Code, server: string, ageMs: number): Alert {
    const key = JSON.stringify([watch, code, server])
    const since = Math.floor((this.#parts.registry.nowMs() - ageMs) / 1_000)
    const fresh = {
      watch,
      code,
      server,
      since,
      isOpen: false,
      hasEnded: false,
      dueAtMs: 0,
      failures: 0,
      isSending: false,
    }
    return this.#alerts.getOrInsert(key, fresh)
  }

  #detailsOf(code: Code): string | undefined {
    return this.#parts.registry.conditions().find((each) => each.code === code)?.message
  }

  async #send(watch: HealthWatch, alert: Alert): Promise<void> {
    const { registry, clock, log, deliver: send = deliver } = this.#parts
    const { hasEnded, unsent } = alert
    const id = unsent?.hasEnded === hasEnded ? unsent.id : registry.newId()
    // An attempt that times out may have arrived.
    Object.assign(alert, { isSending: true, isOpen: true, dueAtMs: Infinity, unsent: { id, hasEnded } })
    let waitMs = watch.repeatMs || Infinity
    try {
      const message = await this.#messageOf(watch, { ...alert, hasEnded }, id)
      const attempt = {
        datacenter: registry.datacenter,
        index: registry.state.applied,
        signal: this.#running.signal,
      }
      await send(watch, message, { ...attempt, nowMs: registry.nowMs(), isShort: alert.failures >= 3 })
      Object.assign(alert, { isOpen: !hasEnded, failures: 0, unsent: undefined })
    } catch (error) {
      if (alert.failures === 0 && !this.#running.cancelled)
        log.warn('could not send an alert; retrying', {
          watch: watch.name,
          condition: alert.code,
          error: String(error),
        })
      waitMs = Math.max(retryDelayMs(++alert.failures), formats[watch.format].pauseMs)
    }
    // The problem may have ended or returned meanwhile, which is due at once.
    Object.assign(alert, { isSending: false, dueAtMs: Math.min(alert.dueAtMs, clock.nowMs() + waitMs) })
  }

  async #messageOf(
    watch: HealthWatch,
    { code, server, since, hasEnded }: Alert,
    id: string,
  ): Promise<Outgoing> {
    const { registry, authorizerOf } = this.#parts
    const mayRead = await authorizerOf(watch.token).then(seesDetails, () => false)
    const details = mayRead ? this.#detailsOf(code) : 'details need operator:read'
    const row = {
      ...({ node: '', serviceId: '', serviceName: '', isInherited: false, status: 'critical' } as const),
      // Receivers tell alerts apart by this ID, and each server's ends by itself.
      checkId: `${conditionPrefix}${code}@${server}`,
      checkName: `${code} on ${server}`,
      since,
      output: hasEnded ? '' : (details ?? ''),
    }
    return {
      watch: watch.name,
      sequence: 0,
      id,
      event: hasEnded ? 'recovery' : 'failure',
      time: Math.floor(registry.nowMs() / 1_000),
      changes: [changeOf(row, { reason: hasEnded ? 'passing' : '' })],
    }
  }
}
