import type { AgentApi } from '../../agent-api.ts'
import { CliError } from '../../cli-error.ts'

/** Returns the ID of the one proxy that the agent has for this instance. */
export async function sidecarFor(api: AgentApi, serviceId: string): Promise<string> {
  const services = Object.values(await api.call('GET /v1/agent/services'))
  const isInstance = (id = ''): boolean => id.toLowerCase() === serviceId.toLowerCase()
  const proxies = services.filter(
    ({ Kind, Proxy }) => Kind === 'connect-proxy' && isInstance(Proxy?.DestinationServiceID),
  )
  // Any service can name this ID in its own proxy, and that must not prevent the real sidecar from starting.
  const name = services.find(({ ID }) => isInstance(ID))?.Service
  const own = proxies.filter(({ Proxy }) => Proxy?.DestinationServiceName === name)
  const [id, ...others] = (own.length > 0 ? own : proxies).map(({ ID }) => ID)
  if (id === undefined) {
    const remedy = 'register the service with connect.sidecar_service, and use a token that may read both'
    throw new CliError(`No sidecar proxy registered for ${serviceId}; ${remedy}`)
  }
  if (others.length === 0) return id
  throw new CliError(
    `More than one sidecar proxy registered for ${serviceId}; choose one with -proxy-id: ${[id, ...others].join(', ')}`,
  )
}
