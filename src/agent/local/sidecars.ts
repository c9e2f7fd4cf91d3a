/** Completes a sidecar with what depends on the other services of this agent: its port, and the checks of that port. Pure. */
import { failure } from '../../base/failure.ts'
import { formatAddress } from '../../base/address.ts'
import type { PortRange } from '../../config/converters.ts'
import { withLiteralAddress } from '../../consul-json/agent-service-body.ts'
import { checkDefinition, readCheckBody } from '../../consul-json/check-body.ts'
import { loopback } from '../../consul-json/proxy-rules.ts'
import type { CheckDefinition, ServiceRegistration } from '../../ports/local-services.ts'
import { proxyKind, sidecarSuffix } from '../../records/proxy.ts'
import type { ServiceData } from '../../state/records.ts'
import { type HeldCheck, holdServiceChecks } from './checks/held-check.ts'

export interface LocalService extends ServiceData {
  /** The service came from another service's `Connect.SidecarService`, and is deregistered with that service. */
  readonly isSidecar?: true
  /** With `EnableTagOverride`, the tags of the last API registration, while `tags` follow the catalog. Release 0.7.0 did not save them. */
  readonly registeredTags?: readonly string[]
}

/** The ID of the sidecar that is deregistered with this service, if there is one. */
export function sidecarOf(id: string, services: ReadonlyMap<string, LocalService>): readonly string[] {
  const found = services.get(id + sidecarSuffix)
  // Release 0.3.0 saved the sidecars that it took over from Consul without their `Proxy`, and without the flag.
  return found && (found.isSidecar ?? (found.kind === proxyKind && !found.proxy)) ? [found.id] : []
}

/** The registration, and that of its sidecar if it has one. Throws as `placeSidecar` does. */
export function withSidecar(
  registration: ServiceRegistration,
  present: ReadonlyMap<string, ServiceData>,
  range: PortRange | undefined,
): readonly ServiceRegistration[] {
  const { service, token, sidecar } = registration
  if (!sidecar) return [registration]
  return [registration, placeSidecar({ token, ...sidecar }, new Map(present).set(service.id, service), range)]
}

/** `others`: the services whose ports are taken. Throws `api.bad-request` if no port is left. */
export function placeSidecar(
  { service, checks, token }: ServiceRegistration,
  others: ReadonlyMap<string, ServiceData>,
  range: PortRange | undefined,
): ServiceRegistration {
  const port = service.port || service.socketPath ? service.port : freePort(service.id, others, range)
  const placed: LocalService = { ...withLiteralAddress({ ...service, port }), isSidecar: true }
  return { service: placed, checks: checks.length > 0 ? checks : defaultChecks(placed), token }
}

interface HeldSidecar {
  readonly service: LocalService
  readonly checks: readonly HeldCheck[]
}

/**
 * The sidecar of a restored instance; undefined if its ID is taken. If its port has been assigned to another, it gets a new one and the
 * default checks. Throws as `placeSidecar` does.
 */
export function returningSidecar(
  sidecar: HeldSidecar,
  others: ReadonlyMap<string, ServiceData>,
  range: PortRange | undefined,
): HeldSidecar | undefined {
  const { id, address, port } = sidecar.service
  if (others.has(id)) return undefined
  const isTaken =
    port !== 0 && others.values().some((other) => other.port === port && other.address === address)
  if (!isTaken) return sidecar
  const { service, checks } = placeSidecar(
    { service: { ...sidecar.service, port: 0, taggedAddresses: undefined }, checks: [] },
    others,
    range,
  )
  const maintenance = sidecar.checks.filter(({ action }) => !action)
  return { service, checks: [...holdServiceChecks(service, checks), ...maintenance] }
}

function freePort(
  id: string,
  services: ReadonlyMap<string, ServiceData>,
  range: PortRange | undefined,
): number {
  const refusal = (why: string): Error =>
    failure('api.bad-request', {
      reason: `no port provided for sidecar_service and ${why}; give ${JSON.stringify(id)} a port, or change ports.sidecar_min_port and ports.sidecar_max_port`,
    })
  if (!range) throw refusal('auto-assignment disabled in config')
  const { min, max } = range
  const taken = new Set<number>()
  for (const other of services.values())
    if (other.id !== id) for (const port of portsOf(other)) taken.add(port)
  const before = services.get(id)?.port ?? 0
  if (before >= min && before <= max && !taken.has(before)) return before
  for (let port = min; port <= max; port++) if (!taken.has(port)) return port
  throw refusal(`none left in the configured range [${min}, ${max}]`)
}

/** All ports on which a service or its proxy listens, except those for exposed checks. */
export function portsOf({ port, ports = [], proxy }: ServiceData): readonly number[] {
  return [
    port,
    ...ports.map((each) => each.port),
    ...(proxy?.upstreams.map(({ localBindPort }) => localBindPort) ?? []),
    ...(proxy?.expose.paths.flatMap((path) => (path.parsedFromCheck ? [] : path.listenerPort)) ?? []),
  ]
}

function defaultChecks({ id, address, port, proxy }: ServiceData): CheckDefinition[] {
  const serviceId = id.slice(0, -sidecarSuffix.length)
  const host = address || proxy?.localServiceAddress || loopback
  const listening = { Name: 'Connect Sidecar Listening', TCP: formatAddress({ host, port }), Interval: '10s' }
  const aliasing = { Name: `Connect Sidecar Aliasing ${serviceId}`, AliasService: serviceId }
  return (port === 0 ? [aliasing] : [listening, aliasing]).map((json) =>
    checkDefinition(readCheckBody(json), ''),
  )
}
