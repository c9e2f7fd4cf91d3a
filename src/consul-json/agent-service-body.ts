/** A service with its checks, as registered with an agent in a request or a configuration file. */
import { isIP } from 'node:net'
import type { CheckDefinition } from '../ports/local-services.ts'
import { failure } from '../base/failure.ts'
import { metadataFault, metadataPairsMax } from '../base/rules/metadata.ts'
import type { ServiceAddress, ServiceData } from '../state/records.ts'
import { checkDefinition, readCheckBody } from './check-body.ts'
import { each, ignored, list, object, single, text } from '../records/decode.ts'
import { refuseBadPorts } from './named-ports.ts'
import { refuseAnyAddress, serviceBodyFields, serviceOf } from './service.ts'

export const readServiceBody = object(
  {
    ...serviceBodyFields,
    Name: text,
    Check: single(readCheckBody, 'Checks'),
    Checks: list(readCheckBody),
    Token: text,
    // Fields that the agent returns for a service, so that clients can change an answer and send it back.
    ...each(ignored, 'ContentHash', 'Datacenter', 'CreateIndex', 'ModifyIndex', 'PeerName'),
  },
  { snakeCase: true },
)

export interface ServiceRegistration {
  readonly service: ServiceData
  readonly checks: readonly CheckDefinition[]
  /** Secret of the token to register it with. Counts in configuration files only, as in Consul. */
  readonly token?: string
}

type ServiceBody = ReturnType<typeof readServiceBody>

/** Throws `api.bad-request` for an invalid service. `known`: the current services, which callers may have read here. */
export function serviceRegistration(
  body: ServiceBody,
  known?: Pick<ReadonlyMap<string, ServiceData>, 'get'>,
): ServiceRegistration {
  const name = body.Name || body.Service
  if (name === '') throw failure('api.bad-request', { reason: 'Missing service name' })
  refuseAnyAddress(body, 'api.bad-request')
  refuseBadPorts(body, 'api.bad-request')
  if (body.Weights?.passing === 0) {
    throw failure('api.bad-request', { reason: 'Invalid Weights: Passing must be greater than 0' })
  }
  refuseBadMeta(body.Meta)
  const { Check: single, Checks: several } = body
  const isSaid =
    single && Object.values(single).some((value) => (Array.isArray(value) ? value.length > 0 : value))
  const checks = (isSaid ? [single, ...several] : several).map((check) =>
    checkDefinition(check, `Status for checks must 'passing', 'warning', 'critical'`),
  )
  const shown = body.Service === '' ? undefined : known?.get(body.ID || name)
  return {
    service: withLiteralAddress(
      serviceOf({ ...(shown ? withoutOwnNames(body, shown) : body), Service: name }),
    ),
    checks,
    ...(body.Token !== '' && { token: body.Token }),
  }
}

/** Removes what `withLiteralAddress` added to a service that was read, so that the old address does not stay there. */
function withoutOwnNames(body: ServiceBody, { address, port }: ServiceData): ServiceBody {
  const given = Object.entries(body.TaggedAddresses ?? {}).filter(
    ([name, tagged]) =>
      !/^(lan|wan)_ipv[46]$/.test(name) || tagged.address !== address || tagged.port !== port,
  )
  return { ...body, TaggedAddresses: Object.fromEntries(given) }
}

function refuseBadMeta(meta: ServiceData['meta'] = {}): void {
  const pairs = Object.entries(meta)
  const refuse = (reason: string): Error =>
    failure('api.bad-request', { reason: `Invalid Service Meta: ${reason}` })
  if (pairs.length > metadataPairsMax) {
    throw refuse(`Node metadata cannot contain more than ${metadataPairsMax} key/value pairs`)
  }
  for (const [key, value] of pairs) {
    const fault = metadataFault(key, value)
    if (fault) throw refuse(`Couldn't load metadata pair ('${key}', '${value}'): ${fault}`)
  }
}

/** An IP address is valid everywhere, so Consul also stores it under these names. */
function withLiteralAddress(service: ServiceData): ServiceData {
  const { address, port, taggedAddresses } = service
  const version = isIP(address)
  if (version === 0) return service
  const literal: ServiceAddress = { address, port }
  const own = { [`lan_ipv${version}`]: literal, [`wan_ipv${version}`]: literal }
  return { ...service, taggedAddresses: { ...own, ...taggedAddresses } }
}
