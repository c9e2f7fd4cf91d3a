/** An API gateway with its bound routes. Servers compute this, and agents turn it into Envoy resources. */
import { field, record } from '../../../records/record.ts'
import { flag, list, orNil, text, texts, type TypeOf } from '../../../records/types.ts'
import { apiListener, serviceLimits } from '../entries/kinds/api-gateway.ts'
import { httpRoute, routedServices, tcpRoute, type RoutedService } from '../entries/kinds/api-routes.ts'

const openPort = record({
  /** Represents all listeners on the port. It refers only to certificates that exist. */
  listener: field('Listener', apiListener),
  /** Sorted by name. */
  httpRoutes: field('HTTPRoutes', list(httpRoute)),
  /** Exactly one if the protocol is `tcp`. */
  tcpRoutes: field('TCPRoutes', list(tcpRoute)),
  /** The services of weighted rules whose share returns 503, because they have another protocol. */
  closed: field('Closed', texts),
})
export type OpenPort = TypeOf<typeof openPort>

/** An inline or file system certificate entry. */
const servedCertificate = record({
  kind: field('Kind', text),
  name: field('Name', text),
  certificate: field('Certificate', text),
  privateKey: field('PrivateKey', text),
})
export type ServedCertificate = TypeOf<typeof servedCertificate>

const unboundRoute = record({
  /** Such as `http-route/shop`. */
  label: field('Label', text),
  services: field('Services', texts),
  reason: field('Reason', text),
})

export const boundGateway = record({
  hasEntry: field('HasEntry', flag),
  defaults: field('Defaults', orNil(serviceLimits)),
  ports: field('Ports', list(openPort)),
  certificates: field('Certificates', list(servedCertificate)),
  /** One item for each parent reference to this gateway that failed to bind, and one for a route with broken rules. */
  unbound: field('Unbound', list(unboundRoute)),
})
export type BoundGateway = TypeOf<typeof boundGateway>

/** With `?keys`, the certificates include their private keys. */
export const boundPath = (gateway: string): string =>
  `/v1/internal/mesh/api-gateway/${encodeURIComponent(gateway.toWellFormed())}`

export function servicesOn({ httpRoutes, tcpRoutes, closed }: OpenPort): readonly RoutedService[] {
  return [...httpRoutes, ...tcpRoutes].flatMap(routedServices).filter(({ name }) => !closed.includes(name))
}

/** Returns each service name once, as the routes spell it. */
export function serviceNamesOn(ports: readonly OpenPort[]): readonly string[] {
  return [...new Set(ports.flatMap(servicesOn).map(({ name }) => name))]
}
