/** The built-in proxy: applies each new state, opens and closes listeners, and drains connections. */
import { Listeners } from '../../../base/listeners.ts'
import type { Logger } from '../../../base/logger.ts'
import type { Stop } from '../../../base/stop.ts'
import type { SidecarState } from '../watch/proxy-state.ts'
import { Dialer } from './dialer.ts'
import { Inbound } from './inbound.ts'
import { listen } from './listener.ts'
import type { ProxyStatus } from './metrics.ts'
import { Outbound } from './outbound.ts'
import { planOf, type InboundPlan, type SocketAddress, type UpstreamPlan } from './plan.ts'
import { reset } from './relay.ts'
import { Tally } from './tally.ts'
import { sameCredentials } from './tls.ts'

interface Port {
  /** The handler may change while the address stays open. */
  handler: Inbound | Outbound
  readonly stop: Stop
}

type DesiredListener = readonly [SocketAddress, Inbound | Outbound]

export class Proxy {
  readonly #log: Logger
  #state: SidecarState | undefined
  #refusal: string | undefined
  #warnings: ReadonlySet<string> = new Set()
  #dialer: Dialer | undefined
  #inbound: Inbound | undefined
  /** Keyed by address and name. A removed upstream remains until its last connection has closed. */
  readonly #outbounds = new Map<string, { readonly plan: UpstreamPlan; readonly handler: Outbound }>()
  readonly #ports = new Map<string, Port>()
  readonly #closings = new Listeners()
  readonly #start = Promise.withResolvers<void>()
  #accepts: 'all' | 'outbound' | 'none' = 'all'

  constructor(log: Logger) {
    this.#log = log
  }

  /** Resolves with the first state. */
  get started(): Promise<void> {
    return this.#start.promise
  }

  get state(): SidecarState | undefined {
    return this.#state
  }

  get status(): ProxyStatus {
    const upstreams = [...this.#outbounds.values()].map(({ plan, handler: { tally } }) => ({ plan, tally }))
    return { state: this.#state, inbound: this.#inbound?.tally, upstreams }
  }

  update(state: SidecarState): void {
    if (state.leaf.serialNumber !== this.#state?.leaf.serialNumber) {
      const { serviceUri: identity, validBeforeMs } = state.leaf
      this.#log.info('using a certificate', { identity, expires: new Date(validBeforeMs).toISOString() })
    }
    this.#state = state
    this.#refusal = undefined
    this.#apply()
    this.#start.resolve()
  }

  /** Refuses new connections until the next state. */
  suspend(reason: string): void {
    this.#refusal = reason
    this.#apply()
  }

  /**
   * Stops accepting callers, and resolves when all connections have closed. Upstreams stay open as long
   * as callers remain, because the service may need them for its responses.
   */
  async drain(): Promise<void> {
    this.#accepts = 'outbound'
    this.#apply()
    await this.#until(() => this.#inbound?.tally.isIdle ?? true)
    this.#accepts = 'none'
    this.#apply()
    await this.#until(() => this.#tallies().every(({ isIdle }) => isIdle))
  }

  /** Returns the number of connections that it had to cut. */
  close(): number {
    this.#accepts = 'none'
    this.#apply()
    const tallies = this.#tallies()
    const count = tallies.reduce((sum, { open }) => sum + open.size, 0)
    for (const { open } of tallies) for (const socket of open) reset(socket)
    for (const { held } of tallies) for (const socket of held) socket.destroy()
    return count
  }

  #tallies(): Tally[] {
    const { inbound, upstreams } = this.status
    return [...(inbound ? [inbound] : []), ...upstreams.map(({ tally }) => tally)]
  }

  #until(isDone: () => boolean): Promise<void> {
    return new Promise((resolve) => {
      const check = (): void => {
        if (!isDone()) return
        forget()
        resolve()
      }
      const forget = this.#closings.add(check)
      check()
    })
  }

  #apply(): void {
    const state = this.#state
    if (!state) return
    const plan = planOf(state)
    for (const problem of plan.warnings) {
      if (!this.#warnings.has(problem))
        this.#log.warn('part of the configuration is not in effect', { problem })
    }
    this.#warnings = new Set(plan.warnings)
    const inbound = plan.inbound ? [this.#applyInbound(state, plan.inbound)] : []
    const upstreams = this.#applyUpstreams(state, plan.upstreams)
    this.#applyPorts({ all: [...inbound, ...upstreams], outbound: upstreams, none: [] }[this.#accepts])
  }

  #applyInbound(state: SidecarState, given: InboundPlan): DesiredListener {
    const plan = { ...given, refusal: this.#refusal ?? given.refusal }
    this.#inbound ??= new Inbound(this.#newTally({ listener: 'inbound' }), state, plan)
    this.#inbound.update(state, plan)
    return [plan.listen, this.#inbound]
  }

  #applyUpstreams(state: SidecarState, plans: readonly UpstreamPlan[]): DesiredListener[] {
    const cached = this.#dialer && sameCredentials(this.#dialer.credentials, state) ? this.#dialer : undefined
    const dialer = (this.#dialer = cached ?? new Dialer(state))
    const wanted = new Map(plans.map((plan) => [JSON.stringify([plan.listen, plan.name]), plan]))
    for (const [key, { handler }] of this.#outbounds) {
      if (!wanted.has(key) && handler.tally.isIdle) this.#outbounds.delete(key)
    }
    return [...wanted].map(([key, given]) => {
      const plan = { ...given, refusal: this.#refusal ?? given.refusal }
      const handler =
        this.#outbounds.get(key)?.handler ??
        new Outbound(this.#newTally({ upstream: plan.name }), plan, dialer)
      handler.update(plan, dialer)
      this.#outbounds.set(key, { plan, handler })
      return [plan.listen, handler]
    })
  }

  #applyPorts(list: readonly DesiredListener[]): void {
    const wanted = new Map(list.map((each) => [JSON.stringify(each[0]), each]))
    for (const [key, { stop }] of this.#ports) {
      if (wanted.has(key)) continue
      stop()
      this.#ports.delete(key)
    }
    for (const [key, [address, handler]] of wanted) {
      const port: Port = this.#ports.getOrInsertComputed(key, () => ({
        handler,
        stop: listen(address, handler.tally.log, (socket) => port.handler.accept(socket)),
      }))
      port.handler = handler
    }
  }

  #newTally(fields: Readonly<Record<string, string>>): Tally {
    return new Tally(this.#log.child(fields), () => this.#closings.notify())
  }
}
