/** A link between a gateway and a service, as `/v1/catalog/gateway-services/NAME` lists it. */
import { field, record, stamps, within } from '../../../records/record.ts'
import { flag, list, number, text, texts, type TypeOf } from '../../../records/types.ts'

const name = within('Name', text)
const omitted = { empty: 'omitted' } as const

export const gatewayService = record({
  gateway: field('Gateway', name),
  service: field('Service', name),
  /** `ingress-gateway` or `terminating-gateway`. */
  gatewayKind: field('GatewayKind', text),
  /** Port, protocol and hosts come from an ingress listener. A service has one link per listener. */
  port: field('Port', number, omitted),
  protocol: field('Protocol', text, omitted),
  hosts: field('Hosts', texts, omitted),
  /** The files and the server name with which a terminating gateway connects to the service. */
  caFile: field('CAFile', text, omitted),
  certFile: field('CertFile', text, omitted),
  keyFile: field('KeyFile', text, omitted),
  sni: field('SNI', text, omitted),
  /** The gateway's entry matches this service through `*` instead of by name. */
  fromWildcard: field('FromWildcard', flag, omitted),
  /** `service` if the service of a terminating gateway has instances, else empty. */
  serviceKind: field('ServiceKind', text, omitted),
  autoHostRewrite: field('AutoHostRewrite', flag, omitted),
  ...stamps,
})

export type GatewayService = TypeOf<typeof gatewayService>

/** The complete response body. */
export const gatewayServices = list(gatewayService)
