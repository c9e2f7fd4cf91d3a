/** `connect proxy -register`: keeps the proxy registered with the agent while it runs. */
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import type { Registration } from '../../../features/mesh/watch/proxy-state.ts'
import { systemTimers } from '../../../follow/follow.ts'
import type { AgentApi } from '../../agent-api.ts'

const beatMs = 10_000
const timeoutMs = 5_000

interface Heartbeat {
  readonly api: AgentApi
  readonly log: Logger
  readonly cancellation: Cancellation
}

/** Resolves after the cancellation, when it has deregistered the proxy. */
export async function keepRegistered(
  proxy: Registration,
  { api, log, cancellation }: Heartbeat,
): Promise<void> {
  const checkId = `${proxy.id}-ttl`
  const body = JSON.stringify({
    Kind: proxy.kind,
    ID: proxy.id,
    Name: proxy.name,
    Address: proxy.address,
    Port: proxy.port,
    Proxy: { DestinationServiceName: proxy.proxy.destinationServiceName },
    Check: { CheckID: checkId, Name: 'proxy heartbeat', TTL: '30s', Status: 'passing' },
  })
  const put = (path: string, call = {}): Promise<unknown> =>
    api.send('PUT', path, { ...call, signal: AbortSignal.timeout(timeoutMs) })
  let isRegistered = false
  while (!cancellation.cancelled) {
    try {
      if (isRegistered) await put(`/v1/agent/check/pass/${encodeURIComponent(checkId)}`)
      else {
        await put('/v1/agent/service/register', { body })
        log.info('registered the proxy', { id: proxy.id })
      }
      isRegistered = true
    } catch (error) {
      log.warn('cannot keep the proxy registered', { id: proxy.id, error: (error as Error).message })
      isRegistered = false
    }
    await pause(systemTimers, isRegistered ? beatMs : beatMs / 5, cancellation)
  }
  await put(`/v1/agent/service/deregister/${encodeURIComponent(proxy.id)}`, { accept: 404 }).catch(
    (error: Error) => log.warn('cannot deregister the proxy', { id: proxy.id, error: error.message }),
  )
}
