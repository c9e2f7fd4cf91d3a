/** Warnings about definitions that are accepted but may not do what was intended. */
import { gatewayKinds, proxyKind } from '../records/proxy.ts'
import { isAnyAddress } from '../consul-json/service.ts'
import { labelFault } from '../domain/dns-label.ts'
import { addressFault } from '../domain/service-address.ts'
import type { CheckDefinition } from '../ports/local-services.ts'

interface ServiceFields {
  readonly Name: string
  readonly Kind: string
  readonly Address: string
  readonly Port: number
  readonly SocketPath: string
}

type Warn = (warning: string) => void

/** Applies Consul's rules for services in files, which reject less than those for requests. */
export function asInFiles<T extends ServiceFields>(service: T, warn: Warn): T {
  const { Name: name, Kind, Address, Port, SocketPath } = service
  const faults = [labelFault(name), addressFault(Address)]
  if (faults[0]) warn(`Service name "${name}" ${faults[0]}`)
  if (faults[1]) warn(faults[1])
  if (SocketPath && (Port || Address)) {
    warn(
      `Service "${name}" has both a socket_path and an address or port, which Consul rejects; remove one of them`,
    )
  }
  const isKnownKind = Kind === '' || Kind === proxyKind || gatewayKinds.includes(Kind)
  if (!isKnownKind) warn(`Service "${name}": unknown kind "${Kind}" is ignored`)
  const isAny = isAnyAddress(Address)
  if (isAny) {
    warn(
      `Service "${name}": clients cannot connect to "${Address}", so the address of this node is published instead; ` +
        'remove address',
    )
  }
  return { ...service, Kind: isKnownKind ? Kind : '', Address: isAny ? '' : Address }
}

/** `neighbour`: a service without checks in the same file, which the check may be intended for. */
export function adviseOnCheck(
  { id, name, serviceId }: Pick<CheckDefinition, 'id' | 'name' | 'serviceId'>,
  neighbour: string | undefined,
  warn: Warn,
): void {
  if (neighbour === undefined || serviceId !== '') return
  warn(
    `Check "${name || id}" belongs to the node: when it fails, all services on this host count as failed. ` +
      `If it is for one service, add service_id = "${neighbour}"`,
  )
}
