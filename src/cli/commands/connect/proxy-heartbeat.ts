/** `connect proxy -register`: keeps the proxy registered with the agent while it runs. */
import type { BodyOf } from '../../../../sdk/src/transport/request.ts'
import type { Cancellation } from '../../../base/cancellation.ts'
import type { Logger } from '../../../base/logger.ts'
import { pause } from '../../../base/pause.ts'
import type { Registration } from '../../../features/mesh/watch/proxy-state.ts'
import { systemTimers } from '../../../follow/follow.ts'
import type { AgentApi, CallOptions } from '../../agent-api.ts'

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
  const body: BodyOf<'PUT /v1/agent/service/register'> = {
    Kind: proxy.kind,
    ID: proxy.id,
    Name: proxy.name,
    Address: proxy.address,
    Port: proxy.port,
    Proxy: { DestinationServiceName: proxy.proxy.destinationServiceName },
    Check: { CheckID: checkId, Name: 'proxy heartbeat', TTL: '30s', Status: 'passing' },
  }
  const soon = (): CallOptions => ({ signal: AbortSignal.timeout(timeoutMs) })
  let isRegistered = false
  while (!cancellation.cancelled) {
    try {
      if (isRegistered) await api.send('PUT /v1/agent/check/pass/{id}', { path: { id: checkId }, ...soon() })
      else {
        await api.send('PUT /v1/agent/service/register', { body, ...soon() })
        log.info('registered the proxy', { id: proxy.id })
      }
      isRegistered = true
    } catch (error) {
      log.warn('cannot keep the proxy registered', { id: proxy.id, error: (error as Error).message })
      isRegistered = false
    }
    await pause(systemTimers, isRegistered ? beatMs : beatMs / 5, cancellation)
  }
  await api
    .send('PUT /v1/agent/service/deregister/{id}', { path: { id: proxy.id }, accept: 404, ...soon() })
    .catch((error: Error) => log.warn('cannot deregister the proxy', { id: proxy.id, error: error.message }))
}
