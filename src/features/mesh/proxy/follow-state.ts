/** Feeds the proxy with states, and decides what happens when its registration or its token is gone. */
import { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import { systemTimers } from '../../../follow/follow.ts'
import { WatchEnded, type MeshWatch, type ProxyState, type Registration } from '../watch/proxy-state.ts'
import type { Proxy } from './proxy.ts'
import type { Reporter } from './reporter.ts'

export interface FollowOptions {
  readonly watch: MeshWatch
  readonly proxy: Proxy
  readonly reporter?: Pick<Reporter, 'update'>
  readonly log: Logger
  readonly cancellation: Cancellation
}

const retryMs = 1_000
const expiryCheckMs = 60_000
/** Agents renew a certificate before 90% of its lifetime has passed. */
const overdueShare = 0.92

/** Resolves after the cancellation. Throws `WatchEnded` if the proxy cannot start, or has become another kind of service. */
export async function followState(source: string | Registration, following: FollowOptions): Promise<void> {
  const { watch, proxy, reporter, log, cancellation } = following
  void warnOfExpiry(following)
  let standIn: Cancellation | undefined
  let reported = ''
  const forget = cancellation.onCancel(() => standIn?.cancel())
  while (!cancellation.cancelled) {
    try {
      for await (const state of watch.watchProxy({ proxy: source, token: undefined, cancellation })) {
        standIn?.cancel()
        standIn = undefined
        reported = ''
        take(following, state)
      }
    } catch (error) {
      const last = proxy.state
      if (!(error instanceof WatchEnded) || error.reason === 'unsupported' || !last) throw error
      if (error.reason === 'deregistered') {
        // Schedulers deregister a service some time before they stop it.
        log.warn('the proxy is no longer registered; it continues with its last registration')
        standIn = new Cancellation()
        void followState(last.registration, { ...following, cancellation: standIn })
        continue
      }
      if (error.message !== reported)
        log.error('the token was rejected, so new connections are refused', { reason: error.message })
      reported = error.message
      proxy.suspend(error.message)
      reporter?.update(last, error.message)
      await pause(systemTimers, retryMs, cancellation)
    }
  }
  forget()
}

function take({ proxy, reporter }: FollowOptions, state: ProxyState): void {
  if (state.kind === 'connect-proxy') {
    proxy.update(state)
    return reporter?.update(state)
  }
  const is = `${JSON.stringify(state.registration.id)} is of kind ${state.kind}`
  throw new WatchEnded('unsupported', `${is}, which the built-in proxy cannot run; use 'connect envoy'`)
}

async function warnOfExpiry({ proxy, log, cancellation }: FollowOptions): Promise<void> {
  while (!cancellation.cancelled) {
    const { validAfterMs = 0, validBeforeMs = Infinity } = proxy.state?.leaf ?? {}
    if (Date.now() > validAfterMs + overdueShare * (validBeforeMs - validAfterMs)) {
      const fields = { expires: new Date(validBeforeMs).toISOString() }
      if (Date.now() > validBeforeMs)
        log.error('the certificate has expired, so new connections fail', fields)
      else log.warn('the certificate has not been renewed; check the agent and its servers', fields)
    }
    await pause(systemTimers, expiryCheckMs, cancellation)
  }
}
