/** Connections from the local service to one upstream. */
import type { Socket } from 'node:net'
import { formatAddress } from '../../../base/address.ts'
import { Balancer } from './balancer.ts'
import type { Dialer } from './dialer.ts'
import type { UpstreamPlan } from './plan.ts'
import { relay, reset, type Ends } from './relay.ts'
import type { Tally } from './tally.ts'
import { reasonOf } from './tls.ts'

const attemptsMax = 8
/** A connection that closes after this time is not considered rejected. */
const refusalMsMax = 2_000

export class Outbound {
  readonly tally: Tally
  #plan: UpstreamPlan
  #dialer: Dialer
  readonly #balancer = new Balancer(Math.random)

  constructor(tally: Tally, plan: UpstreamPlan, dialer: Dialer) {
    this.tally = tally
    this.#plan = plan
    this.#dialer = dialer
  }

  update(plan: UpstreamPlan, dialer: Dialer): void {
    this.#plan = plan
    this.#dialer = dialer
  }

  accept(plain: Socket): void {
    if (this.tally.admit(plain, this.#plan)) void this.#connect(plain)
  }

  async #connect(plain: Socket): Promise<void> {
    const plan = this.#plan
    const { targets } = plan
    let attempts = 0
    for (const choice of this.#balancer.choices(targets, performance.now())) {
      const { endpoint, target } = choice
      const instance = formatAddress({ host: endpoint.address, port: endpoint.port })
      try {
        const ends = await this.#dialer.dial(choice, plan)
        this.#balancer.succeeded(endpoint)
        return this.#pass({ ...ends, plain }, instance)
      } catch (error) {
        this.#balancer.failed(endpoint, performance.now())
        this.tally.fail('attempt', { instance, target: target.id, reason: reasonOf(error as Error) })
      }
      if (++attempts === attemptsMax || plain.destroyed) break
    }
    if (attempts > 0) this.tally.fail('unreachable', { attempts })
    else {
      const unhealthy = targets.reduce((sum, { endpoints }) => sum + endpoints.length, 0)
      this.tally.fail('no_instance', { targets: targets.map(({ id }) => id).join(' '), unhealthy })
    }
    reset(plain)
  }

  #pass(ends: Ends, instance: string): void {
    const { plain, secure } = ends
    if (plain.destroyed) return void secure.destroy()
    this.tally.log.debug('connected to an instance', { instance })
    // With TLS 1.3, the peer only accepts or rejects us after our side of the handshake has completed.
    const startMs = performance.now()
    const onEnd = (error?: Error): void => {
      secure.off('end', onEnd).off('error', onEnd)
      const isRefusal = secure.bytesRead === 0 && !plain.readableEnded && !plain.destroyed
      if (!isRefusal || performance.now() - startMs > refusalMsMax) return
      this.tally.fail('closed', { instance, ...(error && { reason: reasonOf(error) }) })
    }
    secure.on('end', onEnd).on('error', onEnd)
    this.tally.hold(secure)
    relay(ends, this.tally)
  }
}
